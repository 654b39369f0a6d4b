//! Random steps over all that a table can do, on real processes: four signed nodes that enforce throughput, encrypted or not.
//!
//! Before each step the data changes much, a little or not at all. After it, every replica of the table and of its indexes equals a
//! [`model`]. A new feature joins by a line in [`steps::ALL`].

mod check;
mod model;
mod steps;
mod world;

use std::sync::atomic::{AtomicU64, Ordering};

use stator_e2e::random::seed;
use stator_e2e::run::{cases, evidence};

use self::world::World;

/// Steps of a seed, before the last restart.
const STEPS: usize = 8;
/// Seeds that run at one time: each waits half of the time.
const ABREAST: usize = 3;

/// Returns how many consistent reads followers have answered.
async fn run(seed: u64) -> f64 {
    println!("STATOR_SEED={seed}");
    let mut world = World::new(seed).await;
    for _ in 0..STEPS {
        world.change_data().await;
        let (name, step) = steps::draw(&mut world.random);
        world.begin(name);
        step(&mut world).await;
        world.check().await;
    }
    // What is wrong on a disk may be right in a cache.
    world.begin("last restart");
    world.restart().await;
    world.check().await;
    world.finish().await
}

#[test]
fn every_replica_equals_the_model_after_each_random_step() {
    let (first, seeds) = (seed(), cases(2));
    let next = AtomicU64::new(0);
    let work = || -> f64 {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let numbers = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        let numbers = numbers.take_while(|number| *number < seeds);
        numbers.map(|number| runtime.block_on(run(first.wrapping_add(number)))).sum()
    };
    let follower_reads: f64 = std::thread::scope(|scope| {
        let workers = [(); ABREAST].map(|()| scope.spawn(work));
        workers.into_iter().map(|worker| worker.join().expect("no seed fails")).sum()
    });
    assert!(follower_reads > 0.0, "no follower has answered a consistent read");
    evidence(
        "together",
        &[
            ("seed", &first),
            ("seeds", &seeds),
            ("steps", &(seeds * STEPS as u64)),
            ("reads_at_followers", &follower_reads),
            ("differences", &0),
        ],
    );
}
