//! What a verifier says, against what a new process restores.

use bytes::Bytes;
use stator_archive::{Bucket, Error, Promises, Span};
use stator_model::{BackupId, DescriptionVersion, KeyRange, Until};

use crate::table::{Table, done, open, seeds};

#[test]
fn a_promise_holds_exactly_if_a_new_process_can_keep_it() {
    let (mut kept, mut broken) = (0, 0);
    for seed in seeds(200) {
        let mut table = Table::new(seed, &[1]);
        let (from, mut backups) = (table.highest, Vec::new());
        done(table.archive.put_about(&table.name, DescriptionVersion::FIRST, Bytes::new()))
            .unwrap();
        table.bases(true);
        for tag in 1..6 {
            table.write(5);
            table.upload();
            match table.random.u8(..4) {
                0 => table.split(),
                1 => table.bases(false),
                2 => table.archive = open(&table.bucket, &[1], tag),
                _ => {}
            }
            let id = BackupId { created: table.now(), tag: tag.into() };
            done(table.archive.put_backup(id, Bytes::new())).unwrap();
            backups.push((id, Until::At(table.instant(from))));
        }
        let promises = Promises { backups, window: Some(Span { from, to: table.highest }) };
        let verify = |table: &Table| done(table.archive.verifier().verify(&table.name, &promises));
        let sound = verify(&table).unwrap();
        assert_eq!((sound.lost_backups, sound.lost_window), (vec![], None), "STATOR_SEED={seed}");

        let objects = table.objects("");
        done(table.bucket.delete(table.random.choice(&objects).unwrap())).unwrap();
        // By the process that has the keys in its memory.
        let verdict = verify(&table).unwrap();
        table.archive = open(&table.bucket, &[1], 9);
        for (id, until) in &promises.backups {
            let record = done(table.archive.backup(table.name.cluster, *id));
            let restored = record.and(table.restored(&KeyRange::ALL, *until));
            let is_lost = verdict.lost_backups.iter().any(|(lost, _)| lost == id);
            assert_eq!(restored.is_err(), is_lost, "{id}, STATOR_SEED={seed}");
            *(if is_lost { &mut broken } else { &mut kept }) += 1;
        }
        if verdict.lost_window.is_none() {
            done(table.archive.about(&table.name)).unwrap();
            for instant in [from, table.instant(from), table.highest] {
                table.assert_restores(instant, seed);
            }
        }
    }
    assert!(kept + broken <= 5 || kept > 0 && broken > 0, "{kept} kept, {broken} broken");
}

#[test]
fn a_writer_stores_its_lost_key_again_and_so_rescues_what_it_wrote() {
    let mut table = Table::new(1, &[1]);
    done(table.archive.keep_key()).unwrap();
    assert_eq!(table.objects(""), [""; 0], "a key that encrypts nothing is not stored");
    table.bases(true);
    let key = table.objects("/keys/").remove(0);
    done(table.bucket.delete(&key)).unwrap();
    let findings = done(table.archive.check(&table.name, &Promises::default(), "", || true));
    assert_eq!(findings.unwrap().unreadable, [Error::Missing(key)]);

    done(table.archive.keep_key()).unwrap();
    table.archive = open(&table.bucket, &[1], 1);
    table.assert_restores(table.highest, 1);
}
