//! A put that failed may be stored later than the one that replaces it.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use stator_archive::{
    Archive, Bucket, BucketError, Listed, MemoryBucket, Pending, Sizes, in_memory,
};
use stator_model::{ArchivedTable, ClusterId, Location, TableId, Timestamp, UnixMillis};

use crate::table::done;

/// Refuses the first put of each name, and keeps the bytes of all.
struct Refusing {
    objects: MemoryBucket,
    puts: Mutex<BTreeMap<String, Vec<Bytes>>>,
}

impl Bucket for Refusing {
    fn put<'a>(&'a self, name: &'a str, bytes: Bytes) -> Pending<'a, ()> {
        let mut puts = self.puts.lock().expect("no test has panicked");
        let puts = puts.entry(name.to_owned()).or_default();
        puts.push(bytes.clone());
        match puts.len() {
            1 => Box::pin(std::future::ready(Err(BucketError::Failed("timed out".to_owned())))),
            _ => self.objects.put(name, bytes),
        }
    }

    fn get<'a>(&'a self, name: &'a str, range: Range<u64>) -> Pending<'a, Bytes> {
        self.objects.get(name, range)
    }

    fn list<'a>(&'a self, folder: &'a str) -> Pending<'a, Vec<Listed>> {
        self.objects.list(folder)
    }

    fn folders<'a>(&'a self, folder: &'a str) -> Pending<'a, Vec<String>> {
        self.objects.folders(folder)
    }

    fn delete<'a>(&'a self, name: &'a str) -> Pending<'a, ()> {
        self.objects.delete(name)
    }
}

#[test]
fn a_part_that_is_refused_is_put_again_with_the_same_bytes() {
    for ring in [BTreeMap::new(), BTreeMap::from([(1, [1; 32])])] {
        let objects = MemoryBucket::new(UnixMillis::default);
        let bucket = Arc::new(Refusing { objects, puts: Mutex::default() });
        let (cluster, id) = (ClusterId([1; 16]), TableId::from_bytes([2; 16]));
        let shared = Arc::<Refusing>::clone(&bucket);
        let archive = Archive::new(shared, cluster, (ring, [3; 32]), (Sizes::SERVER, in_memory()));
        let table = ArchivedTable { cluster, name: "tab".to_owned(), id };
        let mut base = archive.base(&table, Bytes::new());
        base.push(&Location::from_bytes(Bytes::from_static(b"key")), Bytes::from_static(b"item"));
        // The data key is refused once, too.
        let at = Timestamp::from_bits(5);
        assert!((0..3).any(|_| done(base.put_part(None, (at, at))).is_ok()));

        let puts = bucket.puts.lock().unwrap();
        let (_, part) = puts.iter().find(|(name, _)| name.contains("/parts/")).unwrap();
        assert!(part.len() == 2 && part[0] == part[1], "{part:?}");
    }
}
