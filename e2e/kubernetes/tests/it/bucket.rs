//! An object store for a test: the S3 of moto, on the machine of the test, at the address by which that reaches the hosts of the cluster.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpStream, UdpSocket};
use std::process::{Child, Command, Stdio};

use k8s_openapi::api::core::v1::{Node, Secret};
use kube::Api;
use kube::api::{ListParams, Patch, PatchParams};
use serde_json::{Value, json};

use crate::chart::run;
use crate::namespace::Namespace;

/// It ends, with all its objects, when this is dropped.
pub(crate) struct Bucket {
    server: Child,
    /// `host:port`.
    address: String,
}

impl Bucket {
    pub(crate) async fn start(namespace: &Namespace) -> Self {
        let mut server = Command::new("moto_server")
            .args(["--host", &own_address(namespace).await, "--port", "0"])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .expect("there is moto_server: `make clients` installs it");
        let logs = BufReader::new(server.stderr.take().expect("it has logs"));
        let mut bucket = Self { server, address: String::new() };
        let mut lines = logs.lines().map_while(Result::ok);
        let address = lines.find_map(|it| Some(it.split_once("Running on http://")?.1.to_owned()));
        bucket.address = address.expect("it says where it listens");
        // Nothing else reads them, and a full pipe would stop it.
        std::thread::spawn(move || lines.for_each(drop));

        bucket.request("PUT /backups", "");
        bucket
    }

    /// Overwrites the objects that hold the items of all bases. Their names stay.
    pub(crate) fn damage_items(&self) {
        let listed = self.request("GET /backups?list-type=2", "");
        let names = listed.split("<Key>").filter_map(|it| Some(it.split_once("</Key>")?.0));
        for name in names.filter(|name| name.contains("/parts/")) {
            self.request(&format!("PUT /backups/{name}"), "damaged");
        }
    }

    fn request(&self, request: &str, body: &str) -> String {
        let (address, length, mut answer) = (&self.address, body.len(), String::new());
        let mut stream = TcpStream::connect(address).expect("it listens");
        // It checks no signature, but takes a request without one for that of a stranger.
        let key = "AWS4-HMAC-SHA256 Credential=testing/20260101/us-east-1/s3/aws4_request, SignedHeaders=host, Signature=0";
        write!(stream, "{request} HTTP/1.0\r\nHost: {address}\r\nAuthorization: {key}\r\nContent-Length: {length}\r\n\r\n{body}").expect("it reads");
        stream.read_to_string(&mut answer).expect("it answers");
        assert!(answer.contains(" 200 OK"), "{answer}");
        answer
    }

    /// The ObjectStore `default`. It needs the Secrets of [`put_secrets`].
    pub(crate) fn manifest(&self) -> Value {
        json!({
            "apiVersion": "stator.dev/v1alpha1",
            "kind": "ObjectStore",
            "metadata": {"name": "default"},
            "spec": {
                "uri": "s3://backups/shop",
                "endpoint": format!("http://{}", self.address),
                "region": "us-east-1",
                "credentialsSecretRef": {"name": "bucket"},
                "keyRingSecretRef": {"name": "keys"},
                "limits": {"uploadEvery": "1s"},
            },
        })
    }

    /// Sends the server a signal, such as `-STOP`.
    pub(crate) fn signal(&self, signal: &str) {
        run("kill", &[signal, &self.server.id().to_string()]);
    }
}

impl Drop for Bucket {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.server.kill();
        let _ = self.server.wait();
    }
}

/// Applies the credentials, and a key ring with so many keys.
pub(crate) async fn put_secrets(namespace: &Namespace, keys: u8) {
    let credentials = json!({"AWS_ACCESS_KEY_ID": "testing", "AWS_SECRET_ACCESS_KEY": "testing\n"});
    let ring = (1..=keys).map(|key| (key.to_string(), json!(format!("{key:064x}"))));
    for (name, fields) in [("bucket", credentials), ("keys", Value::Object(ring.collect()))] {
        let secret = Patch::Apply(
            json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": fields}),
        );
        let done = namespace.api::<Secret>().patch(name, &PatchParams::apply("e2e"), &secret).await;
        done.expect("a Secret can be applied");
    }
}

/// The address of this machine in the network of the hosts. No packet is sent to find it.
async fn own_address(namespace: &Namespace) -> String {
    let hosts: Api<Node> = Api::all(namespace.client.clone());
    let hosts = hosts.list(&ListParams::default()).await.expect("hosts can be listed");
    let mut addresses = hosts.into_iter().filter_map(|host| host.status?.addresses).flatten();
    let host = addresses.find(|it| it.type_ == "InternalIP").expect("a host has an address");
    let any = if host.address.contains(':') { "[::]:0" } else { "0.0.0.0:0" };
    let socket = UdpSocket::bind(any).expect("a port is free");
    socket.connect((host.address, 10_250)).expect("there is a route to the hosts");
    socket.local_addr().expect("it has one").ip().to_string()
}
