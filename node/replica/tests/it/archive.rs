//! What a partition gives to the archive after it has gone on without a majority. The simulator has all else.

use stator_catalog::{ArchiveCommand, Command};
use stator_model::binary::BinaryItem;
use stator_model::{KeyRange, Location, RecoveryDays, Timestamp};
use stator_replica::archive::{BaseNote, Sections, Source};
use stator_replica::{Event, Upkeep};

use crate::recover::others;
use crate::rig::is_done;
use crate::trio::{Trio, wall};

const PLACE: u64 = 7;

/// What would be uploaded.
#[derive(Default)]
struct Uploaded {
    changes: usize,
    /// After which timestamp each section begins, and where it ends.
    sections: Vec<(Timestamp, Timestamp)>,
}

impl Sections for Uploaded {
    fn change(
        &mut self,
        _location: Location,
        _at: Timestamp,
        _images: (Option<BinaryItem>, Option<BinaryItem>),
    ) -> bool {
        self.changes += 1;
        true
    }

    fn end(&mut self, _range: KeyRange, after: Timestamp, until: Timestamp) {
        self.sections.push((after, until));
    }
}

fn look<T>(trio: &Trio, at: usize, look: impl FnOnce(&Source<'_>) -> T) -> Option<T> {
    let member = &trio.members[at];
    let (table, handle) =
        (member.picture.as_ref()?.catalog.table_by_name("tab")?, member.handle("tab"));
    Source::of(&*member.engine, &handle, table).unwrap().as_ref().map(look)
}

fn note(trio: &mut Trio, at: usize, upkeep: impl FnOnce(&Source<'_>) -> Upkeep) {
    let upkeep = look(trio, at, upkeep).expect("the table is archived");
    trio.members[at].core.step(Event::Upkeep(upkeep));
    trio.run();
}

/// Does what the leader at this place does for a pack.
fn upload(trio: &mut Trio, at: usize) -> Uploaded {
    let now = wall(trio.time);
    if let Some(first) = look(trio, at, |source| source.beginning(PLACE, now)).flatten() {
        note(trio, at, |source| source.note(&first).unwrap());
    }
    let mut uploaded = Uploaded::default();
    note(trio, at, |source| {
        source.note(&source.changes(source.progress.unwrap(), &mut uploaded).unwrap()).unwrap()
    });
    uploaded
}

fn put(trio: &mut Trio, at: usize, key: &str) {
    let answer = trio.members[at].put(key, "1");
    trio.run();
    assert!(is_done(&answer), "{key}");
}

#[test]
fn a_gap_keeps_writes_that_were_lost_with_a_majority_apart_from_all_that_follows() {
    let mut trio = Trio::with_table();
    let (table, days) = ("tab".to_owned(), Some(RecoveryDays::MOST));
    trio.decide(Command::Archive(ArchiveCommand::SetRecovery { table, days }));
    trio.until("all record for the archive", |trio| {
        (0..3).all(|at| look(trio, at, |_| ()).is_some())
    });
    let (leader, [left, _]) = trio.roles();
    upload(&mut trio, leader);
    note(&mut trio, leader, |source| {
        let opened = source.progress.unwrap().opened;
        source.note_base(&BaseNote { opened, at: source.highest(), bytes: 0, proved: None })
    });
    put(&mut trio, leader, "kept");
    upload(&mut trio, leader);

    trio.isolate(left);
    trio.tick();
    put(&mut trio, leader, "lost");
    let old = upload(&mut trio, leader);
    let (1, &[(shared, old_end)]) = (old.changes, old.sections.as_slice()) else {
        panic!("no upload")
    };

    trio.survivor(left).go_on_without(&others(left)).unwrap();
    trio.power_loss(left, 1);
    trio.tick();
    trio.until("it leads", |trio| trio.members[left].leads("tab"));
    assert_eq!(trio.members[left].stored("lost"), None);
    assert_eq!(look(&trio, left, |source| source.base.is_some()), Some(true));
    upload(&mut trio, left);
    put(&mut trio, left, "new");
    let new = upload(&mut trio, left);

    // No walk leads from the old sections to the new ones, and the old base does not count.
    let (1, &[(opened, _)]) = (new.changes, new.sections.as_slice()) else { panic!("no upload") };
    assert!(opened > old_end, "{opened} follows {old_end}");
    let (progress, base) = look(&trio, left, |it| (it.progress.unwrap(), it.base)).unwrap();
    assert_eq!((progress.gap, progress.opened, base), (Some(shared), opened, None));
}
