//! What the store of `dev --in-memory` costs when it holds much.

use stator_store::{Engine, MemoryEngine};

use crate::support::{put, tablet};

/// The bytes that a write and a drop allocate beside so many keys, each after a persist and while a view is open.
fn allocated_beside(keys: u32) -> u64 {
    let engine = MemoryEngine::new();
    for key in 0..keys {
        put(&engine, tablet(0, 1), &key.to_be_bytes(), b"old");
    }
    let allocated = allocation_counter::measure(|| {
        engine.persist().unwrap();
        let _before_write = engine.snapshot().unwrap();
        put(&engine, tablet(0, 2), b"key", b"new");
        engine.persist().unwrap();
        let _before_drop = engine.snapshot().unwrap();
        engine.drop_tablet(tablet(0, 2)).unwrap();
    });
    allocated.bytes_total
}

#[test]
fn a_write_after_a_view_or_a_persist_does_not_copy_the_keyspace() {
    let [small, large] = [500, 50_000].map(allocated_beside);
    assert!(large < 3 * small, "{small} bytes beside 500 keys, and {large} beside 50,000");
}
