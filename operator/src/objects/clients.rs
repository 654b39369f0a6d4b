//! What clients need: endpoints, credentials, certificates, and a way in from outside.

use k8s_openapi::api::core::v1::{ConfigMap, Secret, Service};
use k8s_openapi::jiff::Timestamp;
use k8s_openapi::jiff::civil::Date;
use kube::Resource as _;
use serde_json::{Map, Value, json};

use super::cluster::{CLIENT_PORT, CLIENTS, STREAMS};
use super::{Frame, Object, RENEW, encoded, merge, selector, without_nulls};
use crate::authority::{Authority, Leaf};
use crate::kinds::{AccessKey, ClientService, NodePool};

/// The Secret with the access key that may do everything.
pub const ACCESS_KEY: &str = "stator-access-key";
/// The field of such a Secret with the id of the key.
pub const ACCESS_KEY_ID: &str = "AWS_ACCESS_KEY_ID";
/// The field with the key's secret.
pub const SECRET_ACCESS_KEY: &str = "AWS_SECRET_ACCESS_KEY";
/// The annotation with the moment at which the key in a Secret was made.
pub(crate) const CREATED: &str = "stator.dev/key-created";
/// The Secret with the authority that the operator makes for clients, and the ConfigMap with what they have to trust.
pub const CLIENT_AUTHORITY: &str = "stator-client-ca";
/// The Secret with the certificate that it signs.
pub(crate) const CLIENT_CERTIFICATE: &str = "stator-client-tls";
/// The annotation of that Secret with the hosts that the certificate has.
pub(crate) const HOSTS: &str = "stator.dev/hosts";
/// The Service for clients outside.
pub(crate) const EXTERNAL: &str = "dynamodb-external";
/// The port with TLS.
pub(crate) const TLS_PORT: u16 = 8443;
const TLS: &str = "dynamodb-tls";
/// Where the documentation has pods mount their token.
const TOKEN_FILE: &str = "/var/run/secrets/stator.dev/token";

/// What an AWS SDK needs beside credentials.
pub(crate) struct Settings<'a> {
    pub(crate) endpoint: &'a str,
    pub(crate) region: &'a str,
}

/// The URL for clients of the cluster of a namespace.
pub(crate) fn endpoint(namespace: &str, allows_plain: bool) -> String {
    if allows_plain {
        format!("http://{CLIENTS}.{namespace}.svc:{CLIENT_PORT}")
    } else {
        tls_endpoint(namespace)
    }
}

pub(crate) fn tls_endpoint(namespace: &str) -> String {
    format!("https://{CLIENTS}.{namespace}.svc:{TLS_PORT}")
}

/// The ports of nodes for clients, by their names.
pub(super) fn ports(pool: &NodePool) -> Vec<(&'static str, u16)> {
    let plain = pool.allows_plain().then_some(("dynamodb", CLIENT_PORT));
    plain.into_iter().chain(pool.spec.client_tls.as_ref().map(|_| (TLS, TLS_PORT))).collect()
}

/// The names of the Services for clients, and `localhost` for a forwarded port.
pub(crate) fn client_hosts(namespace: &str) -> Vec<String> {
    let ends = [
        String::new(),
        format!(".{namespace}"),
        format!(".{namespace}.svc"),
        format!(".{namespace}.svc.cluster.local"),
    ];
    let names = [CLIENTS, STREAMS, EXTERNAL]
        .into_iter()
        .flat_map(|name| ends.iter().map(move |end| format!("{name}{end}")));
    names.chain(["localhost".to_owned()]).collect()
}

impl Settings<'_> {
    fn variables(&self) -> [(&'static str, &str); 4] {
        [
            ("AWS_ENDPOINT_URL_DYNAMODB", self.endpoint),
            // For the SDKs this is another service. It has the same endpoint.
            ("AWS_ENDPOINT_URL_DYNAMODB_STREAMS", self.endpoint),
            ("AWS_REGION", self.region),
            // boto3 and version 1 of the AWS CLI read this variable instead.
            ("AWS_DEFAULT_REGION", self.region),
        ]
    }
}

/// An access key for `envFrom`: that of the namespace, or that which was made at some moment for an object.
pub(crate) fn access_key(
    name: &str,
    (id, secret): (&str, &str),
    settings: &Settings<'_>,
    of: Option<(&AccessKey, Timestamp)>,
) -> Object {
    let variables =
        [(ACCESS_KEY_ID, id), (SECRET_ACCESS_KEY, secret)].into_iter().chain(settings.variables());
    let mut fields = json!({"type": "Opaque", "data": encoded(variables)});
    if let Some((object, created)) = of {
        let metadata = json!({"ownerReferences": [object.controller_owner_ref(&())], "annotations": {CREATED: created}});
        merge(&mut fields, json!({"metadata": metadata}));
    }
    Object::new::<Secret>(name, fields)
}

/// A role for `envFrom`.
pub(crate) fn role(name: &str, arn: &str, settings: &Settings<'_>, object: &AccessKey) -> Object {
    let own = [
        ("AWS_ROLE_ARN", arn),
        ("AWS_WEB_IDENTITY_TOKEN_FILE", TOKEN_FILE),
        ("AWS_ENDPOINT_URL_STS", settings.endpoint),
    ];
    let variables = own.into_iter().chain(settings.variables());
    let data: Map<String, Value> =
        variables.map(|(name, value)| (name.to_owned(), json!(value))).collect();
    Object::new::<ConfigMap>(
        name,
        json!({"metadata": {"ownerReferences": [object.controller_owner_ref(&())]}, "data": data}),
    )
}

/// It stays when the pool is deleted, as clients go on trusting it. It is not that of nodes, and opens none of their ports.
pub(crate) fn client_authority(authority: &Authority) -> Object {
    let files = [("ca.crt", authority.certificate()), ("ca.key", &authority.key())];
    Object::new::<Secret>(CLIENT_AUTHORITY, json!({"type": "Opaque", "data": encoded(files)}))
}

pub(crate) fn trusted_by_clients(frame: Frame<'_>, certificates: &str) -> Object {
    Object::owned::<ConfigMap>(frame, CLIENT_AUTHORITY, json!({"data": {"ca.crt": certificates}}))
}

/// As cert-manager would write it. It is renewed on the day `renew`.
pub(crate) fn client_certificate(
    frame: Frame<'_>,
    (leaf, authority): (&Leaf, &str),
    hosts: &str,
    renew: Date,
) -> Object {
    let files = [("tls.crt", &*leaf.certificate), ("tls.key", &leaf.key), ("ca.crt", authority)];
    let metadata = json!({"annotations": {RENEW: renew.to_string(), HOSTS: hosts}});
    let fields = json!({"metadata": metadata, "type": "kubernetes.io/tls", "data": encoded(files)});
    Object::owned::<Secret>(frame, CLIENT_CERTIFICATE, fields)
}

pub(crate) fn external_service(frame: Frame<'_>, wanted: &ClientService) -> Object {
    let ClientService { type_, node_port, load_balancer_source_ranges, annotations, .. } = wanted;
    let port = json!({"name": TLS, "protocol": "TCP", "port": TLS_PORT, "targetPort": TLS, "nodePort": node_port});
    let spec = json!({"type": type_, "selector": selector(None), "ports": [port], "loadBalancerSourceRanges": load_balancer_source_ranges, "ipFamilyPolicy": wanted.ip_family_policy});
    Object::owned::<Service>(
        frame,
        EXTERNAL,
        without_nulls(json!({"metadata": {"annotations": annotations}, "spec": spec})),
    )
}
