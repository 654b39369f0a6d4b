//! Certificates for the nodes of a cluster, as an operator would issue them.

use std::fs;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair, KeyUsagePurpose, SanType,
};
use rustls::client::WantsClientCert;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, ConfigBuilder, RootCertStore};

/// An authority that nodes can be configured to trust.
#[derive(Debug)]
pub struct Authority(CertifiedIssuer<'static, KeyPair>);

impl Authority {
    /// One that no node trusts yet.
    ///
    /// # Panics
    /// If there is no randomness.
    pub fn new() -> Self {
        let mut params = CertificateParams::new(Vec::new()).expect("no names are valid names");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        // OpenSSL takes a certificate with the name of its issuer for one that has signed itself.
        params.distinguished_name.push(DnType::CommonName, "authority");
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        let key = KeyPair::generate().expect("there is randomness");
        Self(CertifiedIssuer::self_signed(params, key).expect("the parameters are right"))
    }

    /// Its certificate.
    pub fn pem(&self) -> String {
        self.0.pem()
    }

    /// Writes what a node of this cluster, name and address shows and trusts: `tls.crt`, `tls.key` and `ca.crt`.
    ///
    /// # Panics
    /// If the folder cannot be written to.
    pub fn issue(&self, cluster: &str, node: &str, address: impl Into<IpAddr>, folder: &Path) {
        let uri = format!("stator://{cluster}/{node}").try_into().expect("names are plain text");
        let mut params = CertificateParams::new(Vec::new()).expect("no names are valid names");
        params.subject_alt_names = vec![SanType::URI(uri), SanType::IpAddress(address.into())];
        params.use_authority_key_identifier_extension = true;
        params.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        let key = KeyPair::generate().expect("there is randomness");
        let certificate = params.signed_by(&key, &self.0).expect("the parameters are right");
        for (name, text) in [
            ("tls.crt", certificate.pem()),
            ("tls.key", key.serialize_pem()),
            ("ca.crt", self.0.pem()),
        ] {
            fs::write(folder.join(name), text).expect("the folder can be written to");
        }
    }
}

impl Default for Authority {
    fn default() -> Self {
        Self::new()
    }
}

/// What a client needs that trusts the authority in this file, and has no certificate of its own.
///
/// # Panics
/// If there is none in it.
pub fn believing(authority: &Path) -> Arc<ClientConfig> {
    Arc::new(trusting(authority).with_no_client_auth())
}

/// Likewise for one that shows the certificate which was [issued](Authority::issue) into this folder.
///
/// # Panics
/// If a file lacks what it should have.
pub fn showing(authority: &Path, folder: &Path) -> Arc<ClientConfig> {
    let certificate = CertificateDer::from_pem_file(folder.join("tls.crt")).expect("it is one");
    let key = PrivateKeyDer::from_pem_file(folder.join("tls.key")).expect("it is a key");
    Arc::new(trusting(authority).with_client_auth_cert(vec![certificate], key).expect("they match"))
}

fn trusting(authority: &Path) -> ConfigBuilder<ClientConfig, WantsClientCert> {
    let certificate = CertificateDer::from_pem_file(authority).expect("it is a certificate");
    let mut roots = RootCertStore::empty();
    roots.add(certificate).expect("it is an authority's");
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13])
        .expect("the provider has it")
        .with_root_certificates(roots)
}
