//! boto3 manages replicas, and the failover of the manual runs as it stands.

use stator_e2e::client::ACCESS_KEY;
use stator_e2e::regions::{REGIONS, Security, World};

use crate::clients::{client_programs, output_of, repository};
use crate::tour::run_drill_with_own_nodes;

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
    run_drill_with_own_nodes("docs/guides/global-tables.md", "does not answer", 8001).await;
}
