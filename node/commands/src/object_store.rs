//! Object stores on the command line. Secrets come from the environment and from files, never from arguments.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::process::ExitCode;

use stator_admin::Problem;
use stator_admin::api::{
    DeclareStore, SecretKey, Store, StoreSettings, UploadLimits, is_credential_of,
};
use stator_model::StoreUri;
use stator_model::object_store::CREDENTIALS;

use super::error::Error;
use super::{AdminCli, EXIT_FAILED, show};
use crate::options::{PutStore, StoreCommand};

/// The most bytes that are read of a file: more than any field may have.
const FILE_BYTES: u64 = 128 * 1024;

impl AdminCli {
    pub(super) async fn object_store(&self, command: &StoreCommand) -> Result<ExitCode, Error> {
        match command {
            StoreCommand::List => {
                let stores = self.client.stores().await?;
                self.show(&stores, || words(&stores.object_stores));
            }
            StoreCommand::Put(options) => {
                self.client.declare_store(&options.name, &declaration(options)?).await?;
                let store = self.client.store(&options.name).await?;
                self.show(&store, || words(std::slice::from_ref(&store)));
                if store.problem.is_some() {
                    return Ok(ExitCode::from(EXIT_FAILED));
                }
            }
            StoreCommand::Delete { name } => {
                self.client.delete_store(super::plain(name)?).await?;
                self.done(|| format!("{name} is forgotten; its objects stay"));
            }
        }
        Ok(ExitCode::SUCCESS)
    }
}

fn declaration(options: &PutStore) -> Result<DeclareStore, Error> {
    let spec = StoreSettings {
        uri: options.uri.clone(),
        endpoint: options.endpoint.clone(),
        region: options.region.clone(),
        virtual_hosted: options.virtual_hosted.then_some(true),
        kms_key_id: options.kms_key_id.clone(),
        ca_certificate: options.ca_certificate.as_deref().map(read).transpose()?,
        limits: Some(UploadLimits {
            bytes_per_second: options.bytes_per_second.clone(),
            uploads_per_second: options.uploads_per_second,
            upload_every: options.upload_every.clone(),
        }),
        proofs: options.no_proofs.then_some(false),
        recover_from: options.recover_from.clone(),
    };
    let credentials = match options.uri.parse() {
        Ok(uri) if options.credentials_from_env => credentials(&uri)?,
        Ok(_) | Err(_) => BTreeMap::new(),
    };
    let key_ring = options.key_ring.as_deref().map(key_ring).transpose()?.unwrap_or_default();
    let declared = DeclareStore { spec, credentials, key_ring };
    declared.validate(&options.name).map_err(Problem::Invalid)?;
    Ok(declared)
}

fn credentials(uri: &StoreUri) -> Result<BTreeMap<String, SecretKey>, Error> {
    let names = CREDENTIALS.into_iter().filter(|name| is_credential_of(uri.kind, name));
    let variable = |name: &str| {
        // A value from a file often ends with its line break.
        let value = std::env::var(name).ok()?.trim().to_owned();
        (!value.is_empty()).then(|| (name.to_owned(), SecretKey(value)))
    };
    let found: BTreeMap<_, _> = names.filter_map(variable).collect();
    if found.is_empty() { Err(Error::NoCredentials) } else { Ok(found) }
}

fn key_ring(folder: &Path) -> Result<BTreeMap<String, SecretKey>, Error> {
    let failed = |source| Error::File { path: folder.to_owned(), source };
    let mut keys = BTreeMap::new();
    for entry in std::fs::read_dir(folder).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        let name = entry.file_name().to_string_lossy().into_owned();
        // The folder of a mounted Secret has hidden entries.
        if !name.starts_with('.') {
            keys.insert(name, SecretKey(read(&entry.path())?.trim().to_owned()));
        }
    }
    if keys.is_empty() { Err(failed(io::Error::other("it has no key"))) } else { Ok(keys) }
}

pub(super) fn read(path: &Path) -> Result<String, Error> {
    let mut text = String::new();
    let read = File::open(path).and_then(|file| file.take(FILE_BYTES).read_to_string(&mut text));
    read.map_err(|source| Error::File { path: path.to_owned(), source })?;
    Ok(text)
}

fn words(stores: &[Store]) -> String {
    let head = ["NAME", "URI", "ENDPOINT", "CREDENTIALS", "KEYS", "NEEDED", "WORKS"];
    let list = |keys: &[u32]| keys.iter().map(u32::to_string).collect::<Vec<_>>().join(",");
    let row = |store: &Store| {
        vec![
            store.name.clone(),
            store.uri.clone(),
            show::or_dash(store.endpoint.as_deref().unwrap_or_default()),
            if store.credentials.is_empty() { "-" } else { "given" }.to_owned(),
            show::or_dash(&list(&store.keys)),
            show::or_dash(&list(&store.keys_needed)),
            store.problem.as_ref().map_or_else(|| "yes".to_owned(), |why| format!("no: {why}")),
        ]
    };
    show::table(
        [head.map(str::to_owned).to_vec()].into_iter().chain(stores.iter().map(row)).collect(),
    )
}
