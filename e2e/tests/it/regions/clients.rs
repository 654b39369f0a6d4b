//! boto3 manages replicas, and the failover of the manual runs as it stands.

use std::path::Path;

use stator_e2e::client::ACCESS_KEY;
use stator_e2e::cluster::free_addresses;
use stator_e2e::regions::{REGIONS, Security, World};
use stator_e2e::site::{Site, binary};

use crate::clients::{client_programs, output_of, repository};
use crate::tour::drill;

// Rule: replica.create
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn boto3_manages_replicas_unmodified() {
    let mut world = World::start(&[1, 1], Security::Plain).await;
    let [first, second] = [0, 1].map(|at| format!("http://{}", world[at].addresses()[0]));
    let script = repository().join("e2e/clients/replicas.py");
    let arguments = [&*script.to_string_lossy(), REGIONS[0], REGIONS[1], &second];
    let python = client_programs().join("python");
    let (printed, complaints) = output_of(&python, &arguments, &first, ACCESS_KEY).await;
    assert!(printed.trim_end().ends_with("checks passed"), "{printed}{complaints}");
    world.assert_sound();
}

#[tokio::test]
async fn the_failover_of_the_manual_works_as_it_stands() {
    let (commands, expected) = drill("docs/global-tables.md", "does not answer");
    // A site keeps the logs of the nodes if the test fails.
    let (folder, host) = (Site::new(), free_addresses(1)[0].to_string());
    std::os::unix::fs::symlink(binary().canonicalize().unwrap(), folder.path().join("stator-node"))
        .unwrap();
    // The drill starts nodes. They end with its shell, and `timeout` ends that.
    let script = format!(
        "export PATH={0}:$PATH TMPDIR={0}; trap 'jobs -p | xargs -r kill -9 || true' EXIT\n{1}",
        folder.path().display(),
        commands.replace("127.0.0.1", &host)
    );
    let (arguments, endpoint) = (["240", "bash", "-euc", &script], format!("http://{host}:8001"));
    let (printed, _) = output_of(Path::new("timeout"), &arguments, &endpoint, ACCESS_KEY).await;
    assert_eq!(printed, expected.replace("127.0.0.1", &host));
}
