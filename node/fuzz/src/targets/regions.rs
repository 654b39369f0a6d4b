//! Messages between regions, and the descriptions of tables and the items in them. Each input is read as every kind of message.
//!
//! The messages are private to crates that need a running node to take them, so their files are compiled here too.

#[path = "../../../server/src/regions/hello.rs"]
mod hello;
#[path = "../../../coordinator/src/regions/message.rs"]
mod message;

use std::fmt::Debug;
use std::num::NonZeroU32;
use std::sync::{Arc, LazyLock};

use bytes::Bytes;
use prost::Message;
use stator_catalog::{Command, NewTable, Outcome, decode_about, encode_about};
use stator_model::binary::BinaryItem;
use stator_model::{
    AttributeValue, ClusterId, Item, ItemView as _, LastWrite, RemoteCluster, Replication, Stamp,
    TableDefinition, TableDescription, TableId, TableOwner, TableSize, Timestamp, UnixMillis,
};
use stator_operation::merge::Merge;

use self::hello::{HELLO_BYTES, Hello};
use self::message::{
    Answer, AskProgress, Asked, Inquiry, Life, Request, Shipment, Standing, Standings, Verdict,
    Write, open, seal,
};
use super::requests::world;
use crate::world::World;

const HERE: &str = "here";
const THERE: &str = "there";

/// The replica here.
static TABLE: LazyLock<Arc<TableDescription>> =
    LazyLock::new(|| Arc::new(replica((HERE, 1), (THERE, 2))));

pub(crate) fn read(input: &[u8]) {
    let bytes = Bytes::copy_from_slice(input);
    match opened(&bytes).and_then(|Request { asked }| asked) {
        Some(Asked::Exchange(record)) => take_record(&record),
        Some(Asked::Shipment(shipment)) => drop(merges(&shipment)),
        Some(_) | None => {}
    }
    if let Some(answer) = opened::<Answer>(&bytes) {
        assert!(answer.problem(THERE).contains(THERE), "a problem names its region");
        if let Some(Verdict::Done(record)) = answer.verdict {
            take_record(&record);
        }
    }
    opened::<Inquiry>(&bytes);
    opened::<Standings>(&bytes);
    if input.len() <= HELLO_BYTES as usize
        && let Ok(hello) = Hello::decode(input)
    {
        let accepts =
            |id, from| hello.refusal((HERE, ClusterId([id; 16])), &remote(from)).is_none();
        let accepted = [(1, THERE), (2, THERE), (1, "third")]
            .into_iter()
            .filter(|(id, from)| accepts(*id, *from));
        assert!(accepted.count() <= 1, "a hello is from one region, and for one cluster");
    }
    // A record by itself can grow and shrink without a length that has to follow.
    take_record(input);
}

fn opened<M: Message + Default + PartialEq + Debug>(bytes: &Bytes) -> Option<M> {
    let message = open(bytes.clone())?;
    assert_eq!(open::<M>(seal(&message)).as_ref(), Some(&message));
    Some(message)
}

/// Whatever a catalog takes from another region, it can read again after a restart.
fn take_record(record: &[u8]) {
    let Ok((theirs, _)) = decode_about(record) else { return };
    let Some(members) = theirs.replication.as_deref().filter(|it| it.here().region == THERE) else {
        return;
    };
    let mut ours = TABLE.global().expect("it has two members").clone();
    ours.learn(members);
    assert_eq!(ours.here().region, HERE);
    assert_loads(&TableDescription {
        replication: Some(Arc::new(ours)),
        ..TableDescription::clone(&TABLE)
    });

    let definition = TableDefinition::of(&theirs);
    let update =
        definition.update_of(&TABLE).ok().map(|update| Command::update_table(&TABLE.name, update));
    let new =
        NewTable::new(theirs.name.clone(), definition, TableOwner::Api, NonZeroU32::MIN, [9; 32]);
    let create = (World::new(), Command::CreateTable(Box::new(new)));
    for (world, command) in update.map(|update| (world(), update)).into_iter().chain([create]) {
        let decided = world.catalog().decide(&command, UnixMillis(1_800_000_000_000));
        if let Ok(Outcome::Creating(table) | Outcome::Updated(table)) = decided.map(|it| it.outcome)
        {
            assert_loads(&table);
        }
    }
}

fn assert_loads(table: &TableDescription) {
    let record = record(table);
    let (loaded, _) = decode_about(&record).expect("what was taken in can be loaded");
    assert_eq!(self::record(&loaded), record);
}

/// The writes that the table takes.
fn merges(shipment: &Shipment) -> Vec<Merge> {
    let id = |number| {
        shipment.members.get(&number).and_then(|it| TABLE.global()?.id_of(&it.region, it.life))
    };
    let merge = |write: &Write| {
        let stamp = Stamp { at: Timestamp::from_bits(write.at), region: id(write.member)? };
        let item = BinaryItem::parse(write.item.clone()).ok()?;
        let merge = Merge::new(
            &TABLE,
            id(0)?,
            LastWrite { stamp, is_delete: write.is_delete },
            item.clone(),
        )
        .ok()?;
        let item = stator_model::to_item_of(&item, &|_| true);
        let types = ["pk", "sk"].map(|name| item.get(name).map(AttributeValue::type_name));
        assert_eq!(types, [Some("S"), Some("N")], "an item has the key of its table");
        Some(merge)
    };
    shipment.writes.iter().filter_map(merge).collect()
}

/// The table `music` as a member of a global table, by the region and the id of itself and of the other member.
fn replica(own: (&str, u8), other: (&str, u8)) -> TableDescription {
    let alone = |(region, id)| Replication::alone(region, TableId::from_bytes([id; 16]));
    let mut members = alone(own);
    members.learn(&alone(other));
    let table =
        TableDescription::clone(world().catalog().table_by_name("music").expect("it is there"));
    TableDescription { replication: Some(Arc::new(members)), ..table }
}

fn record(table: &TableDescription) -> Bytes {
    encode_about(table, TableSize::default())
}

fn remote(region: &str) -> RemoteCluster {
    let (region, cluster, address) = (region.to_owned(), ClusterId([1; 16]), String::new());
    RemoteCluster { region, cluster, address, ca: None, accepts_clients: false }
}

fn shipment() -> Shipment {
    let (mut item, mut bytes) = (Item::new(), Vec::new());
    item.insert("pk".to_owned(), AttributeValue::S("p".to_owned()));
    item.insert("sk".to_owned(), AttributeValue::N("1".parse().expect("it is a number")));
    item.insert(
        "list".to_owned(),
        AttributeValue::L(vec![AttributeValue::M(item.clone()), AttributeValue::Null]),
    );
    item.put_binary(&mut bytes);
    let life = TABLE.global().expect("it has two members").here().life;
    let members = (0..).zip([THERE, HERE].map(|region| Life { region: region.to_owned(), life }));
    let write =
        |member| Write { item: bytes.clone().into(), is_delete: member == 1, at: 1 << 56, member };
    let shipment = Shipment {
        table: vec![1; 16],
        members: members.collect(),
        writes: vec![write(0), write(1)],
    };
    assert_eq!(merges(&shipment).len(), 2, "the seed reaches the table");
    shipment
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let [record, of_third] =
        [(HERE, 1), ("third", 3)].map(|other| record(&replica((THERE, 2), other)));
    let asked = [
        Asked::Probe("music".to_owned()),
        Asked::Exchange(record.clone()),
        Asked::Shipment(shipment()),
    ];
    let answers = [
        Answer::done(record.clone()),
        Answer::no_table(),
        Answer::refused("here there third"),
        Answer::busy("later"),
    ];
    let progress = Some(AskProgress { table: vec![1; 16], close: 7 });
    let others = [
        seal(&Inquiry { progress, region: THERE.to_owned(), record: record.clone() }),
        seal(&Standings {
            all: vec![Standing { peer: 1, shipped: Some(7), ..Standing::default() }],
        }),
        Hello::new(THERE, &remote(HERE)).encode_to_vec().into(),
        record,
        of_third,
    ];
    let requests = asked.map(|asked| seal(&Request { asked: Some(asked) }));
    requests.into_iter().chain(answers.iter().map(seal)).chain(others).map(Vec::from).collect()
}
