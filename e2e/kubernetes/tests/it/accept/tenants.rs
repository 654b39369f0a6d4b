//! A thousand tables in twenty namespaces.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::many_tables::{IDLE, all_are_ready, others_are_gone};
use crate::namespace::{Namespace, in_namespace, table};
use crate::step::step;
use crate::{operator, pool};

const NAMESPACES: usize = 20;
const TABLES_OF_EACH: usize = 50;
/// New tables of which the median counts.
const TRIES: usize = 9;

#[tokio::test]
#[ignore = "sixty nodes on kind need more than two cores: run it with `--run-ignored all`"]
async fn a_new_table_is_ready_among_a_thousand_and_the_idle_operator_writes_nothing() {
    in_namespace("e2e-tenant-0", async |first| {
        step("the namespaces of earlier tests are gone", others_are_gone(first)).await;
        fill(first, 0..10).await;
        let among_ten = time_to_ready(first, "early").await;
        fill(first, 10..TABLES_OF_EACH).await;
        let mut others = Vec::new();
        for number in 1..NAMESPACES {
            let other = Namespace::create(first.client.clone(), &format!("e2e-tenant-{number}")).await;
            fill(&other, 0..TABLES_OF_EACH).await;
            others.push(other);
        }
        let among_all = time_to_ready(first, "late").await;

        let leader = operator::leader(first).await;
        let writes = async || operator::counters(first, &leader).await.sum("stator_operator_writes_total", "");
        let before = writes().await;
        step("nothing happens", sleep(IDLE)).await;
        let written = writes().await - before;
        println!(
            "evidence: tenants tables={} namespaces={NAMESPACES} ready_millis_among_ten={} ready_millis_among_all={} idle_writes={written}",
            NAMESPACES * TABLES_OF_EACH,
            among_ten.as_millis(),
            among_all.as_millis()
        );
        assert_eq!(written, 0.0);
        for other in others {
            other.begin_to_delete().await;
        }
    })
    .await;
}

async fn fill(namespace: &Namespace, numbers: std::ops::Range<usize>) {
    // Its nodes request no CPU: sixty of the default ones need larger hosts.
    namespace.apply(&pool::with_disks_of("standard")).await.expect("a pool can be applied");
    for number in numbers {
        namespace.apply(&table(&format!("table-{number}"))).await.expect("a table can be applied");
    }
    step(&format!("the tables of {} are Ready", namespace.name), all_are_ready(namespace)).await;
    namespace.until_ready("NodePool", "default").await;
}

/// The median time from `apply` to Ready.
async fn time_to_ready(namespace: &Namespace, prefix: &str) -> Duration {
    let mut times = Vec::new();
    for number in 0..TRIES {
        let (name, began) = (format!("{prefix}-{number}"), Instant::now());
        namespace.apply(&table(&name)).await.expect("a table can be applied");
        namespace.until_ready("Table", &name).await;
        times.push(began.elapsed());
    }
    times.sort();
    times[TRIES / 2]
}
