//! Tombstones go, and a silent region is given up.

use std::time::Duration;

use stator_e2e::regions::{REGIONS, Security, State, World, items};
use stator_e2e::run::evidence;
use stator_e2e::wait::until_ok;
use tokio::time::Instant;

const TABLE: &str = "orders";
const DELETES: u32 = 100;
/// The horizon moves every 10 minutes, and a member may need a second turn.
const HORIZON_LIMIT: Duration = Duration::from_secs(22 * 60);

async fn until_tombstones(world: &World, at: usize, count: u32, limit: Duration) {
    until_ok(limit, async || {
        let found = world[at].metric(0, "stator_region_tombstones{table=\"orders\"}").await;
        (found == f64::from(count)).then_some(()).ok_or_else(|| format!("{found} tombstones"))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tombstones_are_counted_and_go_once_all_regions_have_them_but_not_while_one_is_away() {
    let mut worlds = Vec::new();
    for state in [State::Broken, State::Open] {
        let world = World::start(&[1, 1], Security::Plain).await;
        let [first, second] = world.global_table(TABLE).await;
        world.set_links(0, state);
        for key in (0..DELETES).map(|number| number.to_string()) {
            second.put(&key, "deleted elsewhere").await;
        }
        for key in (0..DELETES).map(|number| number.to_string()) {
            first.delete(&key).await;
        }
        worlds.push(world);
    }
    let ([away, joined], began) = (&mut worlds[..], Instant::now()) else { unreachable!() };
    for (world, at) in [(&*away, 0), (&*joined, 0), (&*joined, 1)] {
        until_tombstones(world, at, DELETES, Duration::from_secs(90)).await;
    }
    for at in [0, 1] {
        until_tombstones(joined, at, 0, HORIZON_LIMIT).await;
    }
    evidence("tombstones", &[("minutes_until_tombstones_go", &(began.elapsed().as_secs() / 60))]);

    until_tombstones(away, 0, DELETES, Duration::ZERO).await;
    away.set_links(0, State::Open);
    for world in [away, joined] {
        world.table(1, TABLE).put("last", "stays").await;
        for at in [0, 1] {
            world.table(at, TABLE).until_items(&items(&[("last", "stays")])).await;
        }
        world.assert_sound();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_silent_region_is_removed_after_a_minute_and_keeps_its_table_if_it_returns() {
    let mut world = World::start(&[1, 1, 1], Security::Certificates).await;
    let [first, second, silent] = world.global_table(TABLE).await;
    world.link(2, 1).set(State::Broken);
    silent.put("shipped", "to one region").await;
    let shipped = items(&[("shipped", "to one region")]);
    first.until_items(&shipped).await;
    world.set_links(2, State::Broken);
    silent.put("not shipped", "to any").await;

    let began = Instant::now();
    first.remove(2).await;
    world.until_members(TABLE, &[0, 1]).await;
    assert!(began.elapsed() >= Duration::from_secs(60), "{:?}", began.elapsed());
    second.until_items(&shipped).await;

    world.set_links(2, State::Open);
    world.until_members(TABLE, &[2]).await;
    assert_eq!(silent.items().await.len(), 2, "{} keeps what only it has", REGIONS[2]);
    assert_eq!((first.items().await, second.items().await), (shipped.clone(), shipped));
    world.assert_sound();
}
