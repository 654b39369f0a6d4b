//! TLS of a node with other nodes and with operators: which certificates it shows, and which it believes.
//!
//! TLS 1.3 only. A node is named by the URI `stator://CLUSTER/NAME` in its certificate's subject alternative
//! names, CLUSTER being the cluster's id as 32 hexadecimal digits; both ends compare it with what the other
//! says of itself. Host names are not looked at: addresses of nodes change, their names do not. An operator has a
//! name of its own in such a URI; that it names the cluster is enough.
//!
//! Certificates are read again from time to time, so that they can be replaced under a running node.
//! Streams that exist go on; new ones use the new certificates. A file that cannot be used leaves those that
//! are in use alone, and is logged once.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use arc_swap::ArcSwap;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{Resumption, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::{CryptoProvider, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::time_provider::TimeProvider;
use rustls::{
    ClientConfig, DigitallySignedStruct, DistinguishedName, PeerIncompatible, RootCertStore,
    ServerConfig, SignatureScheme,
};

use crate::clock;

/// A file of certificates, at most.
const FILE_BYTES: u64 = 1024 * 1024;

/// Where the files lie, all PEM.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsFiles {
    /// The node's certificate, and those between it and the authority's.
    pub certificate: PathBuf,
    /// Its private key.
    pub key: PathBuf,
    /// Certificates of the authorities that are believed.
    pub authority: PathBuf,
}

/// Certificates cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file cannot be read.
    #[error("cannot read {path}: check that it exists and that this process may read it")]
    Read {
        /// The file.
        path: PathBuf,
        /// Why.
        #[source]
        source: io::Error,
    },
    /// A file is longer than certificates are.
    #[error("{path} is longer than {FILE_BYTES} bytes: it is not a file of certificates")]
    TooLong {
        /// The file.
        path: PathBuf,
    },
    /// A file does not hold what it must.
    #[error("{path} holds no {what} in PEM form")]
    Pem {
        /// The file.
        path: PathBuf,
        /// What is missing.
        what: &'static str,
    },
    /// The certificate is of another node.
    #[error(
        "{path} is a certificate for {found:?}, and this node needs one with the URI {wanted} among its \
         subject alternative names"
    )]
    Name {
        /// The file.
        path: PathBuf,
        /// The URIs found.
        found: Vec<String>,
        /// The one needed.
        wanted: String,
    },
    /// Certificate and key cannot be used together.
    #[error("{path} cannot be used: {what}")]
    Unusable {
        /// The file.
        path: PathBuf,
        /// Why.
        what: String,
    },
}

/// The name of a node in certificates.
pub(super) fn uri(cluster: &[u8; 16], name: &str) -> String {
    format!("stator://{:032x}/{name}", u128::from_be_bytes(*cluster))
}

/// Whether a certificate names a node so. `false` for what is no certificate.
pub(super) fn names(certificate: &CertificateDer<'_>, uri: &str) -> bool {
    uris(certificate).iter().any(|it| it == uri)
}

/// What the names of all nodes and operators of a cluster begin with.
fn uri_of(cluster: &[u8; 16]) -> String {
    uri(cluster, "")
}

/// Whether the other end of a stream has shown a certificate that names this cluster.
pub(crate) fn names_cluster(shown: Option<&[CertificateDer<'_>]>, cluster: &[u8; 16]) -> bool {
    let names = shown.and_then(|all| all.first()).map(uris).unwrap_or_default();
    names.iter().any(|name| name.starts_with(&uri_of(cluster)))
}

fn foreign_roots(pem: &str) -> Result<Arc<RootCertStore>, String> {
    let mut roots = RootCertStore::empty();
    let all = CertificateDer::pem_slice_iter(pem.as_bytes()).filter_map(Result::ok);
    match roots.add_parsable_certificates(all) {
        (0, _) => {
            Err("the certificate that is declared for its authority cannot be read".to_owned())
        }
        _ => Ok(Arc::new(roots)),
    }
}

/// What the audit log calls the holder of a certificate.
pub(crate) fn first_uri(shown: Option<&[CertificateDer<'_>]>) -> String {
    shown.and_then(|all| uris(all.first()?).into_iter().next()).unwrap_or_default()
}

fn uris(certificate: &CertificateDer<'_>) -> Vec<String> {
    let Ok(parsed) = webpki::EndEntityCert::try_from(certificate) else { return Vec::new() };
    parsed.valid_uri_names().map(str::to_owned).collect()
}

/// The certificates in use.
#[derive(Debug)]
pub struct Tls {
    files: TlsFiles,
    cluster: [u8; 16],
    uri: String,
    loaded: ArcSwap<Loaded>,
}

/// What the files held when they were last usable.
#[derive(Debug)]
pub(crate) struct Loaded {
    /// What each file held.
    bytes: [Vec<u8>; 3],
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
    pub(crate) client: Arc<ClientConfig>,
    /// For other nodes.
    pub(crate) server: Arc<ServerConfig>,
    /// For operators, and for clients that show no certificate.
    pub(crate) admin: Arc<ServerConfig>,
}

impl Tls {
    /// Reads the files of the node of this name.
    ///
    /// # Errors
    /// If they cannot be used, or are of another node.
    pub fn open(files: TlsFiles, cluster: &[u8; 16], name: &str) -> Result<Self, TlsError> {
        let uri = uri(cluster, name);
        let loaded = load(&files, read(&files)?, &uri)?;
        Ok(Self { files, cluster: *cluster, uri, loaded: ArcSwap::from_pointee(loaded) })
    }

    /// Whether the other end of a stream has shown a certificate that names this cluster.
    pub(crate) fn is_of_cluster(&self, shown: Option<&[CertificateDer<'_>]>) -> bool {
        names_cluster(shown, &self.cluster)
    }

    /// How a node of another cluster is dialled, which has these authorities in PEM. Its certificate still has to name that cluster.
    pub(crate) fn client_for(&self, authorities: &str) -> Result<Arc<ClientConfig>, String> {
        let Loaded { chain, key, .. } = &*self.current();
        client(foreign_roots(authorities)?, chain.clone(), key.clone_key()).map(Arc::new)
    }

    /// How one is answered, likewise.
    pub(crate) fn server_for(&self, authorities: &str) -> Result<Arc<ServerConfig>, String> {
        let Loaded { chain, key, .. } = &*self.current();
        server(foreign_roots(authorities)?, chain.clone(), key.clone_key(), Clients::Proven)
            .map(Arc::new)
    }

    /// What to use now.
    pub(crate) fn current(&self) -> Arc<Loaded> {
        self.loaded.load_full()
    }

    /// Reads the files again; whether they held something new. Blocks.
    fn refresh(&self) -> Result<bool, TlsError> {
        let bytes = read(&self.files)?;
        if bytes == self.loaded.load().bytes {
            return Ok(false);
        }
        self.loaded.store(Arc::new(load(&self.files, bytes, &self.uri)?));
        Ok(true)
    }

    /// Looks at the files from time to time, for ever. `port` is whose certificates they are.
    pub(crate) async fn follow_files(self: Arc<Self>, every: Duration, port: &'static str) {
        follow(move || self.refresh(), every, port).await;
    }
}

/// Calls `refresh`, which returns whether certificates were replaced, again and again, and logs what it says.
pub(crate) async fn follow(
    refresh: impl Fn() -> Result<bool, TlsError> + Clone + Send + 'static,
    every: Duration,
    port: &'static str,
) {
    let mut logged = None;
    loop {
        tokio::time::sleep(every).await;

        match tokio::task::spawn_blocking(refresh.clone()).await {
            Ok(Ok(changed)) => {
                logged = None;
                if changed {
                    tracing::info!(port, "certificates were replaced");
                }
            }
            Ok(Err(error)) => {
                let text = error.to_string();
                if logged.as_ref() != Some(&text) {
                    tracing::warn!(port, error = text, "certificates stay as they were");
                    logged = Some(text);
                }
            }
            // The runtime ends.
            Err(_) => return,
        }
    }
}

fn read(files: &TlsFiles) -> Result<[Vec<u8>; 3], TlsError> {
    Ok([read_file(&files.certificate)?, read_file(&files.key)?, read_file(&files.authority)?])
}

pub(crate) fn read_file(path: &Path) -> Result<Vec<u8>, TlsError> {
    let error = |source| TlsError::Read { path: path.to_path_buf(), source };
    if fs::metadata(path).map_err(error)?.len() > FILE_BYTES {
        return Err(TlsError::TooLong { path: path.to_path_buf() });
    }
    fs::read(path).map_err(error)
}

pub(crate) fn private_key(path: &Path, pem: &[u8]) -> Result<PrivateKeyDer<'static>, TlsError> {
    PrivateKeyDer::from_pem_slice(pem)
        .map_err(|_| TlsError::Pem { path: path.to_path_buf(), what: "private key" })
}

pub(crate) fn certificates(
    path: &Path,
    pem: &[u8],
) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let none = || TlsError::Pem { path: path.to_path_buf(), what: "certificate" };
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem).collect();
    all.ok().filter(|all| !all.is_empty()).ok_or_else(none)
}

fn load(files: &TlsFiles, bytes: [Vec<u8>; 3], wanted: &str) -> Result<Loaded, TlsError> {
    let [certificate, key, authority] = &bytes;
    let chain = certificates(&files.certificate, certificate)?;
    let found = chain.first().map(uris).unwrap_or_default();
    if !found.iter().any(|uri| uri == wanted) {
        let (path, wanted) = (files.certificate.clone(), wanted.to_owned());
        return Err(TlsError::Name { path, found, wanted });
    }
    let key = private_key(&files.key, key)?;
    let unusable = |path: &Path| {
        let path = path.to_path_buf();
        move |what: String| TlsError::Unusable { path, what }
    };
    let mut roots = RootCertStore::empty();
    for authority in certificates(&files.authority, authority)? {
        roots.add(authority).map_err(|error| unusable(&files.authority)(error.to_string()))?;
    }
    let roots = Arc::new(roots);
    let server = |clients| {
        let (roots, chain, key) = (Arc::clone(&roots), chain.clone(), key.clone_key());
        server(roots, chain, key, clients).map(Arc::new).map_err(unusable(&files.certificate))
    };
    let (server, admin) = (server(Clients::Proven)?, server(Clients::Any)?);
    let client =
        client(roots, chain.clone(), key.clone_key()).map_err(unusable(&files.certificate))?;
    Ok(Loaded { bytes, chain, key, client: Arc::new(client), server, admin })
}

pub(crate) fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::aws_lc_rs::default_provider())
}

/// Clients that a server takes. A certificate that is shown must always be of the authority.
#[derive(Clone, Copy)]
enum Clients {
    /// Those that show a certificate.
    Proven,
    /// Also those that show none.
    Any,
}

fn server(
    roots: Arc<RootCertStore>,
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
    clients: Clients,
) -> Result<ServerConfig, String> {
    let verifier = WebPkiClientVerifier::builder_with_provider(roots, provider());
    let verifier = match clients {
        Clients::Proven => verifier,
        Clients::Any => verifier.allow_unauthenticated(),
    };
    let verifier = verifier.build().map_err(|error| error.to_string())?;
    let mut config = ServerConfig::builder_with_details(provider(), Arc::new(Time))
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(|error| error.to_string())?
        .with_client_cert_verifier(verifier)
        .with_single_cert(chain, key)
        .map_err(|error| error.to_string())?;
    // Each stream shows its certificate anew.
    config.send_tls13_tickets = 0;
    Ok(config)
}

fn client(
    roots: Arc<RootCertStore>,
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
) -> Result<ClientConfig, String> {
    let verifier = Arc::new(AnyHost { roots, provider: provider() });
    let mut config = ClientConfig::builder_with_details(provider(), Arc::new(Time))
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(|error| error.to_string())?
        .dangerous()
        .with_custom_certificate_verifier(verifier)
        .with_client_auth_cert(chain, key)
        .map_err(|error| error.to_string())?;
    config.resumption = Resumption::disabled();
    // What follows the handshake says which node is meant; an address says nothing.
    config.enable_sni = false;
    Ok(config)
}

/// Certificates are valid by the clock that everything else goes by.
#[derive(Debug)]
pub(crate) struct Time;

impl TimeProvider for Time {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(Duration::from_millis(clock::wall().0)))
    }
}

/// Believes every certificate that an authority signed for a server, whatever host it is for: which node
/// it is for is compared once that node has said its name.
#[derive(Debug)]
struct AnyHost {
    roots: Arc<RootCertStore>,
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for AnyHost {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let certificate = ParsedCertificate::try_from(end_entity)?;
        let algorithms = self.provider.signature_verification_algorithms.all;
        verify_server_cert_signed_by_trust_anchor(
            &certificate,
            &self.roots,
            intermediates,
            now,
            algorithms,
        )?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _cert: &CertificateDer<'_>,
        _dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(rustls::Error::PeerIncompatible(PeerIncompatible::Tls12NotOffered))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        verify_tls13_signature(message, cert, dss, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }

    fn root_hint_subjects(&self) -> Option<&[DistinguishedName]> {
        None
    }
}
