//! A keyring against a model of which tablets are alive, and the files that it refuses.

#![expect(clippy::unwrap_used, reason = "a test is to fail at once")]

use std::collections::BTreeMap;
use std::fs;
use std::io::{Cursor, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::PathBuf;

use stator_keyring::{Error, Keyring, Refreshed, Scrambled, Service};
use stator_model::{TableId, TabletId};
use stator_store::encrypted::Ciphers as _;
use tempfile::TempDir;

const NAMES: [&str; 2] = ["cluster", "payments"];

/// The folder of a keyring, and one for the versions of each key.
struct Place(TempDir);

impl Place {
    fn new() -> Self {
        let place = Self(tempfile::tempdir().unwrap());
        for name in NAMES {
            fs::create_dir(place.path(name)).unwrap();
            place.add_version(name, 1);
        }
        place
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn add_version(&self, name: &str, version: u64) {
        fs::write(
            self.path(name).join(version.to_string()),
            format!("{:032x}{version:032x}\n", name.len()),
        )
        .unwrap();
    }

    fn open(&self, names: &[&str], is_new: bool) -> Result<Keyring, Error> {
        let services =
            names.iter().map(|name| ((*name).to_owned(), Service::Folder(self.path(name))));
        Keyring::open(&self.path("keys"), services.collect(), is_new)
    }

    fn refusal(&self, names: &[&str]) -> String {
        self.open(names, false).err().expect("it is refused").to_string()
    }
}

fn tablet(number: u64) -> TabletId {
    TabletId { keyspace: 0, prefix: number << 32 }
}

fn table(number: u64) -> Option<TableId> {
    Some(TableId::from_bytes(u128::from(number).to_be_bytes()))
}

#[test]
fn what_is_encrypted_stays_readable_until_the_last_tablet_of_its_table_is_dropped() {
    for seed in 0..5 {
        let (place, mut random) = (Place::new(), fastrand::Rng::with_seed(seed));
        let mut keyring = place.open(&NAMES, true).unwrap();
        // The table of each tablet that is alive, what it has sealed, and what is to be unreadable.
        let (mut alive, mut destroyed) = (BTreeMap::<u64, (u64, Vec<u8>)>::new(), Vec::new());
        for step in 2..80 {
            let name = random.choice(NAMES).unwrap();
            match random.u8(..8) {
                0..3 => {
                    let of = random.u64(..4);
                    keyring.assign(tablet(step), table(of), Some(name)).unwrap();
                    alive.insert(
                        step,
                        (of, keyring.keys().encrypt(Some(tablet(step)), b"place", b"item")),
                    );
                }
                3 | 4 => {
                    let Some(number) = random.choice(alive.keys()).copied() else { continue };
                    keyring.dropped(&[tablet(number)]).unwrap();
                    let (of, sealed) = alive.remove(&number).unwrap();
                    destroyed
                        .extend(alive.values().all(|(other, _)| *other != of).then_some(sealed));
                }
                5 => {
                    place.add_version(name, step);
                    let (version, is_new, is_overwritten) = (step.to_string(), true, false);
                    let expected = Refreshed { version, is_new, is_overwritten };
                    assert_eq!(keyring.refresh(name).unwrap(), expected);
                    (0..step).for_each(|old| {
                        _ = fs::remove_file(place.path(name).join(old.to_string()))
                    });
                }
                6 => _ = keyring.rewrap(|_| Some(name.to_owned())).unwrap(),
                _ => {
                    keyring = place.open(&NAMES, false).unwrap();
                    for (number, (of, _)) in &alive {
                        keyring.assign(tablet(*number), table(*of), None).unwrap();
                    }
                    keyring.destroy_unused().unwrap();
                }
            }
            let keys = keyring.keys();
            for (_, sealed) in alive.values() {
                assert_eq!(
                    keys.decrypt(b"place", sealed).as_deref(),
                    Some(&b"item"[..]),
                    "seed {seed}"
                );
                assert_eq!(keys.decrypt(b"other", sealed), None);
            }
            assert!(destroyed.iter().all(|it| keys.decrypt(b"place", it).is_none()), "seed {seed}");
        }
    }
}

#[test]
fn a_key_can_be_taken_away_once_it_wraps_nothing() {
    let place = Place::new();
    let keyring = place.open(&NAMES, true).unwrap();
    keyring.assign(tablet(1), table(1), Some("payments")).unwrap();
    let wanted = |of: Option<TableId>| of.map(|_| "payments".to_owned());
    assert_eq!(keyring.rewrap(wanted).unwrap(), 1, "its service has never answered");
    keyring.refresh("payments").unwrap();
    assert_eq!((keyring.rewrap(wanted).unwrap(), keyring.wrapped_by("payments")), (0, 1));
    assert!(place.refusal(&["cluster"]).contains(r#"has data under the key "payments""#));
    keyring.rewrap(|_| Some("cluster".to_owned())).unwrap();
    assert_eq!(place.open(&["cluster"], false).unwrap().wrapped_by("cluster"), 2);
}

#[test]
fn each_value_of_a_key_that_was_overwritten_opens_the_directory_until_there_is_a_new_version() {
    let place = Place::new();
    let keyring = place.open(&NAMES, true).unwrap();
    let write = |digits: &str| fs::write(place.path("cluster/1"), digits).unwrap();
    let is_overwritten = || keyring.refresh("cluster").unwrap().is_overwritten;
    let saved = fs::read_to_string(place.path("cluster/1")).unwrap();
    // A pipeline that makes the key anew with each run.
    let others: Vec<_> = (1..40).map(|run| format!("{run:064x}")).collect();
    for other in &others {
        write(other);
        assert!(is_overwritten() && is_overwritten());
    }
    for digits in [&saved, &others[37], &others[38]] {
        write(digits);
        place.open(&NAMES, false).unwrap();
    }
    write(&saved);
    assert!(!is_overwritten());

    place.add_version("cluster", 2);
    assert!(!is_overwritten());
    fs::remove_file(place.path("cluster/2")).unwrap();
    for digits in [&saved, &others[38]] {
        write(digits);
        assert!(place.refusal(&NAMES).contains("cluster/2"), "a rotation revokes version 1");
    }
}

#[test]
fn files_of_keys_are_read_as_people_save_them_or_refused_by_name() {
    let place = Place::new();
    place.open(&NAMES, true).unwrap();
    let file = place.path("cluster/1");
    let digits = fs::read_to_string(&file).unwrap();
    fs::write(&file, format!("\u{feff}{}\r\n\r\n", digits.trim().to_uppercase())).unwrap();
    place.open(&NAMES, false).unwrap();
    for (text, why) in [
        ("f".repeat(64), "is not the key that this directory"),
        ("f".repeat(63), "give 64 hexadecimal digits"),
    ] {
        fs::write(&file, text).unwrap();
        let refusal = place.refusal(&NAMES);
        assert!(refusal.contains(why) && refusal.contains("cluster/1"), "{refusal}");
    }
    fs::write(&file, digits).unwrap();
    fs::remove_file(place.path("keys/node")).unwrap();
    assert!(place.refusal(&NAMES).contains("keys/node is missing or damaged"));
}

#[test]
fn a_scrambled_file_is_read_from_any_offset_and_shows_nothing() {
    let (text, mut bytes) = ("an item ".repeat(20), Vec::new());
    let mut file = Scrambled::new(Cursor::new(&mut bytes));
    text.as_bytes().chunks(7).for_each(|part| file.write_all(part).unwrap());
    for offset in 0..text.len() {
        let mut rest = String::new();
        file.seek(SeekFrom::Start(offset as u64)).unwrap();
        file.read_to_string(&mut rest).unwrap();
        assert_eq!(Some(&*rest), text.get(offset..));
    }
    assert!(!bytes.windows(7).any(|it| it == b"an item"));
}
