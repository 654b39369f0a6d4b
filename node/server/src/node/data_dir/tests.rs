use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use stator_catalog::forming::{Promise, Standing};
use stator_log::LogId;
use stator_model::NodeId;

use super::identity::HEADING;
use super::{DataDir, Error, Identity, mint_node};

fn open(path: &Path) -> Result<DataDir, Error> {
    DataDir::open(path)
}

fn identity() -> Identity {
    let log = LogId::from_bytes([9; 16]);
    Identity { cluster: [7; 16], node: NodeId::new(1), name: None, log, is_encrypted: false }
}

/// Of a node of several.
fn named() -> Identity {
    Identity { node: NodeId::new(u64::MAX >> 1), name: Some("node-0".to_owned()), ..identity() }
}

fn promised() -> Standing {
    Standing::Promised(Promise { to: NodeId::new(3), ballot: 2 })
}

#[test]
fn a_new_directory_is_begun_anew_until_it_is_formed() {
    let temporary = tempfile::tempdir().unwrap();
    let mut dir = open(temporary.path()).unwrap();
    assert_eq!(dir.identity(), None);
    fs::create_dir(dir.log_path()).unwrap();
    fs::write(dir.log_path().join("leftover"), b"x").unwrap();
    drop(dir);
    dir = open(temporary.path()).unwrap();
    assert!(!dir.log_path().exists(), "a directory that never served is begun anew");
    dir.formed(identity()).unwrap();
    fs::create_dir(dir.log_path()).unwrap();
    drop(dir);
    dir = open(temporary.path()).unwrap();
    assert!(dir.log_path().exists());
    assert_eq!(dir.identity(), Some(&identity()));
}

#[test]
fn a_formed_directory_without_its_identity_is_not_begun_anew() {
    let temporary = tempfile::tempdir().unwrap();
    let mut dir = open(temporary.path()).unwrap();
    dir.formed(identity()).unwrap();
    fs::create_dir(dir.log_path()).unwrap();
    drop(dir);
    fs::remove_file(temporary.path().join("IDENTITY")).unwrap();
    assert!(matches!(open(temporary.path()), Err(Error::Foreign { .. })));
}

/// As a crash leaves it between the two steps.
#[test]
fn what_began_a_directory_is_gone_once_it_has_an_identity() {
    let temporary = tempfile::tempdir().unwrap();
    let forming = temporary.path().join("FORMING");
    open(temporary.path()).unwrap().formed(identity()).unwrap();
    assert!(!forming.exists());
    fs::write(&forming, HEADING).unwrap();
    let dir = open(temporary.path()).unwrap();
    fs::create_dir(dir.log_path()).unwrap();
    drop(dir);
    fs::remove_file(temporary.path().join("IDENTITY")).unwrap();
    assert!(matches!(open(temporary.path()), Err(Error::Foreign { .. })));
    assert!(temporary.path().join("log").exists(), "its log is not replaced by an empty one");
}

#[test]
fn two_processes_cannot_share_a_directory() {
    let temporary = tempfile::tempdir().unwrap();
    let _first = open(temporary.path()).unwrap();
    assert!(matches!(open(temporary.path()), Err(Error::Locked { .. })));
}

#[test]
fn a_directory_with_other_files_is_left_alone() {
    let temporary = tempfile::tempdir().unwrap();
    fs::write(temporary.path().join("thesis.txt"), b"precious").unwrap();
    let error = open(temporary.path()).unwrap_err().to_string();
    assert!(error.contains("thesis.txt"), "{error}");
}

/// Every volume of ext4 has one, which nodes that do not run as root cannot read.
#[test]
fn the_root_of_a_file_system_is_a_data_directory() {
    let temporary = tempfile::tempdir().unwrap();
    let found = temporary.path().join("lost+found");
    DirBuilder::new().mode(0o000).create(&found).unwrap();
    let mut dir = open(temporary.path()).unwrap();
    drop(dir);
    dir = open(temporary.path()).unwrap();
    dir.formed(identity()).unwrap();
    drop(dir);
    assert_eq!(open(temporary.path()).unwrap().identity(), Some(&identity()));
    assert!(found.exists());
}

#[test]
fn a_file_called_like_a_folder_of_the_file_system_is_foreign() {
    let temporary = tempfile::tempdir().unwrap();
    fs::write(temporary.path().join("lost+found"), b"precious").unwrap();
    assert!(matches!(open(temporary.path()), Err(Error::Foreign { .. })));
}

#[test]
fn every_flipped_byte_of_the_identity_is_found() {
    check_flips(identity());
    check_flips(named());
}

fn check_flips(identity: Identity) {
    let temporary = tempfile::tempdir().unwrap();
    open(temporary.path()).unwrap().formed(identity).unwrap();
    let path = temporary.path().join("IDENTITY");
    let good = fs::read(&path).unwrap();
    for at in 0..good.len() {
        let mut bad = good.clone();
        bad[at] ^= 0x01;
        fs::write(&path, &bad).unwrap();
        assert!(open(temporary.path()).is_err(), "byte {at} flipped and not found");
    }
    for length in 1..good.len() {
        fs::write(&path, &good[..length]).unwrap();
        assert!(open(temporary.path()).is_err(), "cut to {length} bytes and not found");
    }
}

#[test]
fn a_later_format_is_refused_by_number() {
    let temporary = tempfile::tempdir().unwrap();
    drop(open(temporary.path()).unwrap());
    fs::write(temporary.path().join("IDENTITY"), format!("{HEADING}\nformat 4\nnew stuff\n"))
        .unwrap();
    assert!(matches!(open(temporary.path()), Err(Error::Newer { found: 4, .. })));
}

#[test]
fn a_node_of_several_keeps_its_name_and_where_it_stands() {
    let temporary = tempfile::tempdir().unwrap();
    let mut dir = open(temporary.path()).unwrap();
    dir.formed(named()).unwrap();
    assert_eq!(dir.standing().read().unwrap(), Standing::Blank);
    dir.standing().write(&promised()).unwrap();
    drop(dir);
    let dir = open(temporary.path()).unwrap();
    assert_eq!(dir.identity(), Some(&named()));
    assert_eq!(dir.standing().read().unwrap(), promised());
}

#[test]
fn a_standing_without_an_identity_is_begun_anew_only_while_the_directory_is_made() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = open(temporary.path()).unwrap();
    dir.standing().write(&Standing::Blank).unwrap();
    drop(dir);
    let mut dir = open(temporary.path()).unwrap();
    assert!(matches!(dir.standing().read(), Err(Error::Missing { .. })));
    dir.formed(named()).unwrap();
    drop(dir);
    fs::remove_file(temporary.path().join("IDENTITY")).unwrap();
    let error = open(temporary.path()).unwrap_err().to_string();
    assert!(error.contains("holds STANDING but no IDENTITY"), "{error}");
}

#[test]
fn a_standing_that_is_missing_or_damaged_is_refused_by_name() {
    let temporary = tempfile::tempdir().unwrap();
    let mut dir = open(temporary.path()).unwrap();
    dir.formed(named()).unwrap();
    dir.standing().write(&promised()).unwrap();
    let path = temporary.path().join("STANDING");
    let good = fs::read(&path).unwrap();
    let refused = |bytes: &[u8]| {
        fs::write(&path, bytes).unwrap();
        let error = dir.standing().read().unwrap_err().to_string();
        assert!(error.contains(path.to_str().unwrap()), "{error}");
    };
    for at in 0..good.len() {
        let mut bad = good.clone();
        bad[at] ^= 0x01;
        refused(&bad);
        refused(&good[..at]);
    }
    fs::remove_file(&path).unwrap();
    let error = dir.standing().read().unwrap_err().to_string();
    assert!(error.contains("STANDING is missing"), "{error}");
}

#[test]
fn a_directory_serves_its_own_node_only() {
    let temporary = tempfile::tempdir().unwrap();
    let mut dir = open(temporary.path()).unwrap();
    let (mine, other) = ([7; 16], [8; 16]);
    dir.check_owner(None).unwrap();
    dir.check_owner(Some((&mine, "node-0"))).unwrap();
    dir.formed(named()).unwrap();
    dir.check_owner(Some((&mine, "node-0"))).unwrap();
    for owner in [None, Some((&mine, "node-1")), Some((&other, "node-0"))] {
        let error = dir.check_owner(owner).unwrap_err().to_string();
        assert!(error.contains("belongs to node node-0 of cluster 0707"), "{error}");
    }
}

#[test]
fn minted_ids_are_positive_and_differ() {
    let (one, two) = (mint_node(), mint_node());
    assert_ne!(one, two);
    assert!([one, two].iter().all(|node| (1..1 << 63).contains(&node.get())));
}
