//! How the keys of `encryption` get into the pods of nodes. Each has a volume: its Secret, or the folder with the socket of its plugin.

use axum::http::Uri;
use serde_json::{Value, json};

use super::store::behind_service;
use super::{Frame, without_nulls};
use crate::kinds::EncryptionKey;

fn keys(frame: Frame<'_>) -> impl Iterator<Item = &EncryptionKey> {
    frame.pool.spec.encryption.iter().flat_map(|encryption| &encryption.keys)
}

fn folder(key: &EncryptionKey) -> String {
    format!("/etc/stator/keys/{}", key.name)
}

fn volume(key: &EncryptionKey) -> String {
    format!("key-{}", key.name)
}

/// `encryption` of the configuration of nodes.
pub(super) fn config(frame: Frame<'_>) -> Option<Value> {
    let key = |key: &EncryptionKey| {
        let folder = folder(key);
        let vault = key.vault.as_ref().map(|it| {
            let authority = (it.private_authority == Some(true)).then(|| format!("{folder}/ca.crt"));
            json!({"address": it.address, "mount": it.mount, "key": it.key, "tokenFile": format!("{folder}/token"), "authority": authority})
        });
        let plugin = key
            .plugin
            .as_ref()
            .and_then(|it| Some(format!("{folder}/{}", it.socket.rsplit_once('/')?.1)));
        json!({"name": key.name, "folder": key.secret_name.as_ref().map(|_| &folder), "vault": vault, "plugin": plugin})
    };
    frame
        .pool
        .spec
        .encryption
        .as_ref()
        .map(|_| without_nulls(json!({"keys": keys(frame).map(key).collect::<Vec<_>>()})))
}

pub(super) fn volumes(frame: Frame<'_>) -> impl Iterator<Item = Value> {
    keys(frame).map(|key| {
        match key.secret_name.as_ref().or(key.vault.as_ref().map(|it| &it.secret_name)) {
            Some(secret) => {
                json!({"name": volume(key), "secret": {"secretName": secret, "defaultMode": 0o440}})
            }
            None => json!({"name": volume(key), "emptyDir": {}}),
        }
    })
}

/// Those of the node's container.
pub(super) fn mounts(frame: Frame<'_>) -> impl Iterator<Item = Value> {
    keys(frame).map(|key| json!({"name": volume(key), "mountPath": folder(key), "readOnly": true}))
}

/// Plugins start before the node, and stop after it.
pub(super) fn plugins(frame: Frame<'_>, security: &Value) -> Vec<Value> {
    let container = |key: &EncryptionKey| {
        let plugin = key.plugin.as_ref()?;
        Some(without_nulls(json!({
            "name": volume(key),
            "image": plugin.image,
            "args": plugin.args,
            "envFrom": plugin.secret_name.as_ref().map(|name| json!([{"secretRef": {"name": name}}])),
            "restartPolicy": "Always",
            "securityContext": security,
            "volumeMounts": [{"name": volume(key), "mountPath": plugin.socket.rsplit_once('/')?.0}],
        })))
    };
    keys(frame).filter_map(container).collect()
}

/// Rules of a NetworkPolicy that let nodes reach Vault, and plugins the service of their cloud.
pub(super) fn egress(frame: Frame<'_>) -> Vec<Value> {
    let port = |port: u16| json!({"ports": [{"protocol": "TCP", "port": port}]});
    let mut rules = Vec::new();
    for key in keys(frame) {
        if let Some(url) = key.vault.as_ref().and_then(|it| it.address.parse::<Uri>().ok()) {
            rules.push(port(url.port_u16().unwrap_or(if url.scheme_str() == Some("http") {
                80
            } else {
                443
            })));
            rules.extend(behind_service(
                url.host().unwrap_or_default(),
                Some(frame.namespace.to_owned()),
            ));
        }
        rules.extend(key.plugin.as_ref().map(|_| port(443)));
    }
    rules
}
