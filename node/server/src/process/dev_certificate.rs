//! The certificate of `dev --tls`, for this machine. The key of its authority is thrown away, so trusting that authority trusts nothing else.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair, KeyUsagePurpose,
};
use stator_model::Civil;
use tempfile::TempDir;

use super::StartError;
use crate::cli::{Dev, Storage};
use crate::clock;
use crate::edge::Certificate;
use crate::node::data_dir::DEV_CERTIFICATES;

/// See the module.
pub(super) struct DevCertificate {
    pub(super) certificate: Arc<Certificate>,
    /// What clients have to trust.
    pub(super) authority: PathBuf,
    /// Holds the files where there is no data directory.
    _temporary: Option<TempDir>,
}

impl DevCertificate {
    /// That of the data directory, which is made if there is none; `None` without `--tls`.
    pub(super) fn of(options: &Dev) -> Result<Option<Self>, StartError> {
        if !options.tls {
            return Ok(None);
        }
        let (folder, temporary) = match options.storage() {
            Storage::Directory(data) => (data.join(DEV_CERTIFICATES), None),
            Storage::Memory => {
                let folder = TempDir::new().map_err(StartError::DevCertificate)?;
                (folder.path().to_owned(), Some(folder))
            }
        };
        let authority = folder.join("ca.crt");
        if !authority.exists() {
            make(&folder, options).map_err(StartError::DevCertificate)?;
        }
        let certificate =
            Arc::new(Certificate::open(folder.join("tls.crt"), folder.join("tls.key"))?);
        Ok(Some(Self { certificate, authority, _temporary: temporary }))
    }
}

fn make(folder: &Path, options: &Dev) -> io::Result<()> {
    let year = i32::try_from(Civil::from(clock::wall()).year).unwrap_or_default();
    let params = |names: Vec<String>, subject: &str| {
        let mut params = CertificateParams::new(names)?;
        params.distinguished_name.push(DnType::CommonName, subject);
        (params.not_before, params.not_after) =
            (rcgen::date_time_ymd(year - 1, 1, 1), rcgen::date_time_ymd(year + 10, 1, 1));
        Ok::<_, rcgen::Error>(params)
    };
    let files = || {
        let mut authority = params(Vec::new(), "stator-node dev")?;
        authority.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        authority.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        let authority = CertifiedIssuer::self_signed(authority, KeyPair::generate()?)?;
        let names = ["localhost", "127.0.0.1", "::1", &options.listen.address.ip().to_string()]
            .map(str::to_owned);
        let (mut leaf, key) = (params(names.into(), "localhost")?, KeyPair::generate()?);
        leaf.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        leaf.use_authority_key_identifier_extension = true;
        // The authority last: it says that the others are there.
        let leaf = leaf.signed_by(&key, &authority)?.pem();
        Ok::<_, rcgen::Error>([
            ("tls.key", key.serialize_pem()),
            ("tls.crt", leaf),
            ("ca.crt", authority.pem()),
        ])
    };
    fs::create_dir_all(folder)?;
    files()
        .map_err(io::Error::other)?
        .into_iter()
        .try_for_each(|(name, pem)| fs::write(folder.join(name), pem))
}
