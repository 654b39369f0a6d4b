//! A server in memory: the real catalog, and items in a map. What a node does with a request, without Raft
//! and disks in between.

// By its path: others include this file, too.
#[path = "world/backups.rs"]
mod backups;
#[path = "world/changes.rs"]
mod changes;
#[path = "world/transactions.rs"]
mod transactions;
#[path = "world/transfer.rs"]
mod transfer;

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use stator_catalog::{Catalog, Command, Outcome, Refusal};
use stator_model::{
    Expiry, IndexLocation, Intent, ItemView, KeyRange, LocalIndexId, Location, NodeId, ReplicaId,
    SharedItem, TableDescription, TableId, Timestamp, UnixMillis,
};
use stator_operation::expire_item::{ExpireItem, ExpiryWrites};
use stator_operation::read::{Order, Part, PartContent, Place, Row, Rows, Source, Walk};
use stator_operation::search_vectors::Hits;
use stator_operation::statement::{Statements, Step};
use stator_operation::wire::{self, ReadAnswer, WriteAnswer};
use stator_operation::{
    Alteration, Current, DescribedTable, EntryWrite, ItemCommand, ItemWork, ItemWrite, LocalWrites,
    OPERATIONS, Operation, OperationSpec, ReadCommand, Reply, Request, ServiceInfo, TableReference,
    TableStatistics, Written, create_table, delete_table,
};
use stator_protocol::{ApiError, Service, Target};
use stator_vector::Probe;

use changes::ChangeLog;

/// When everything happens, unless a session lets time pass.
const NOW: UnixMillis = UnixMillis(1_700_000_000_123);

/// With how many partitions a table begins. Requests do not notice.
const PARTITIONS: NonZeroU32 = NonZeroU32::MIN.saturating_add(3);

/// How long an answer of another node is of use.
const TIME_LEFT: Duration = Duration::from_millis(1500);

/// How many entries of an index are looked at at once.
const LOOK: usize = 3;

#[derive(Clone)]
pub(crate) struct World {
    catalog: Catalog,
    items: BTreeMap<(TableId, Location), SharedItem>,
    /// Entries of local indexes, by table, index and location.
    entries: BTreeMap<(TableId, LocalIndexId, Location), SharedItem>,
    /// Sizes of item collections.
    collections: BTreeMap<(TableId, Vec<u8>), u64>,
    /// The order of expiry.
    expiries: BTreeSet<(TableId, Expiry, Location)>,
    /// What the transaction that is under way holds.
    intents: BTreeMap<(TableId, Location), Arc<Intent>>,
    changes: ChangeLog,
    service: ServiceInfo,
    tables_made: u8,
    now: UnixMillis,
    /// Whether work on items goes to another node and its answers come back, as bytes.
    forwards: bool,
}

impl World {
    pub(crate) fn new() -> Self {
        let mut catalog = Catalog::default();
        for change in Catalog::form([0; 16], NodeId::new(1), ReplicaId::new(1)) {
            catalog.apply(&change);
        }
        let service = ServiceInfo {
            region: "test-region-1".to_owned(),
            account: "000000000000".to_owned(),
            keys: stator_operation::TableKeys::Any,
        };
        Self {
            catalog,
            items: BTreeMap::new(),
            entries: BTreeMap::new(),
            collections: BTreeMap::new(),
            expiries: BTreeSet::new(),
            intents: BTreeMap::new(),
            changes: ChangeLog::default(),
            service,
            tables_made: 0,
            now: NOW,
            forwards: false,
        }
    }

    /// A server whose work on items is done by another.
    pub(crate) fn forwarding() -> Self {
        Self { forwards: true, ..Self::new() }
    }

    pub(crate) fn catalog(&self) -> &Catalog {
        &self.catalog
    }

    /// Status and body of the answer to a request.
    pub(crate) fn answer(&mut self, operation: &str, body: &[u8]) -> (u16, Vec<u8>) {
        match self.call(operation, body) {
            Ok(reply) => (200, reply.to_body()),
            Err(error) => (error.status(), error.to_body()),
        }
    }

    /// Time goes on.
    pub(crate) fn wait(&mut self, seconds: u64) {
        self.now.0 += seconds * 1000;
    }

    /// Every partition of a table has a leader, and that knows the table as it is now.
    pub(crate) fn activate(&mut self, name: &str) {
        let table = Arc::clone(self.catalog.table_by_name(name).expect("a table"));
        for index in &table.global_indexes {
            for partition in self.catalog.partitions_of(index.id).to_vec() {
                if !partition.ready {
                    let ready = Command::PartitionReady { partition: partition.id };
                    self.decide(&ready).expect("a change of state");
                }
            }
        }
        let (version, stream) = (table.version, table.stream().map(|stream| stream.enabled));
        for it in self.catalog.partitions_of(table.id).to_vec() {
            let partition = it.id;
            if !it.ready {
                self.decide(&Command::PartitionReady { partition }).expect("a change of state");
            }
            if it.version != version {
                self.changes.configure(partition, stream, self.now);
                let configured = Command::PartitionConfigured { partition, version };
                self.decide(&configured).expect("a change of state");
            }
        }
        self.enter(&table);
    }

    /// Global indexes that came when items were there are fed those.
    pub(crate) fn fill(&mut self, name: &str) {
        let table = Arc::clone(self.catalog.table_by_name(name).expect("a table"));
        let items = self.items.iter().filter(|((of, _), _)| *of == table.id);
        let items: Vec<SharedItem> = items.map(|(_, item)| Arc::clone(item)).collect();
        for item in items {
            self.write_global(&table, [None, Some(item)]);
        }
        for index in &table.global_indexes {
            for partition in index.filling.iter().flat_map(|filling| &filling.left) {
                let filled = Command::IndexFilled { partition: *partition, index: index.id };
                self.decide(&filled).expect("a change of state");
            }
        }
    }

    /// What has expired in a table is deleted.
    pub(crate) fn expire(&mut self, name: &str) {
        let table = Arc::clone(self.catalog.table_by_name(name).expect("a table"));
        let is_due = |(of, expiry, _): &&(TableId, Expiry, Location)| {
            *of == table.id && expiry.is_due(self.now)
        };
        let due: Vec<_> = self.expiries.iter().filter(is_due).cloned().collect();
        for (_, expiry, location) in due {
            let command = ItemCommand::Expire(ExpireItem::new(&table, location, expiry));
            self.write(&command).expect("nothing refuses the service");
        }
    }

    /// Items that were there before expire, too.
    fn enter(&mut self, table: &TableDescription) {
        let Some(attribute) = table.expiry_attribute() else { return };
        let items = self.items.iter().filter(|((of, _), _)| *of == table.id);
        self.expiries.extend(items.filter_map(|((_, location), item)| {
            Some((table.id, Expiry::of(item.as_ref(), attribute)?, location.clone()))
        }));
    }

    /// Every replica of a table is gone.
    pub(crate) fn destroy(&mut self, name: &str) {
        self.for_each_partition(name, |partition| Command::PartitionDestroyed { partition });
    }

    fn for_each_partition(
        &mut self,
        name: &str,
        command: impl Fn(stator_model::PartitionId) -> Command,
    ) {
        let table = Arc::clone(self.catalog.table_by_name(name).expect("a table"));
        let spaces = table.global_indexes.iter().map(|index| index.id).chain([table.id]);
        let ids: Vec<_> = spaces
            .flat_map(|space| self.catalog.partitions_of(space))
            .map(|partition| partition.id)
            .collect();
        for id in ids {
            self.decide(&command(id)).expect("a change of state");
        }
    }

    fn decide(&mut self, command: &Command) -> Result<Outcome, Refusal> {
        let decision = self.catalog.decide(command, self.now)?;
        decision.changes.iter().for_each(|change| self.catalog.apply(change));
        Ok(decision.outcome)
    }

    fn call(&mut self, operation: &str, body: &[u8]) -> Result<Reply, ApiError> {
        let is_of_streams =
            |spec: &OperationSpec| (spec.service, spec.name) == (Service::Streams, operation);
        let api = if OPERATIONS.iter().any(is_of_streams) { "DynamoDBStreams" } else { "DynamoDB" };
        let target = match operation.split_once(':') {
            Some(("tag", operation)) => format!("ResourceGroupsTaggingAPI_20170126.{operation}"),
            Some((_, operation)) => format!("AnyScaleFrontendService.{operation}"),
            None => format!("{api}_20120810.{operation}"),
        };
        let operation = Operation::from_target(Target::parse(Some(&target))?)?;
        match Request::parse(operation, body)? {
            Request::CreateTable(input) => self.create(input),
            Request::DeleteTable(input) => self.delete(input),
            Request::DescribeTable(input) => {
                input.table().local_name(&self.service)?;
                let found = self.find(input.table()).map(|table| self.describe(table));
                Ok(Reply::DescribeTable(input.reply(found)?))
            }
            Request::ListTables(input) => {
                let names = self.catalog.tables_after(input.start()).map(|table| &*table.name);
                Ok(Reply::ListTables(input.reply(names)))
            }
            Request::Alter(alteration) => self.alter(&alteration),
            Request::Look(look) => look.reply(&self.catalog, &self.service, self.now),
            Request::BackupChange(change) => self.change_backups(&change),
            Request::Transfer(start) => self.start_job(&start),
            Request::BackupLook(look) => self.look_at_backups(&look),
            Request::Stream(request) => {
                self.read(request.validate(&self.catalog, &self.service, self.now)?)
            }
            Request::Items(request) => match request.validate(&self.catalog, &self.service)? {
                ItemWork::Write(command) => self.write(&command).map(Reply::Written),
                ItemWork::Batch(batch) => {
                    let results = batch.commands().map(|command| self.write(&command)).collect();
                    batch.reply(results)
                }
                ItemWork::Read(command) => self.read(command),
                ItemWork::TransactWrite(it) => {
                    self.transact_write(&it).map(Reply::TransactWriteItems)
                }
                ItemWork::TransactGet(it) => self.transact_get(&it).map(Reply::TransactGetItems),
                ItemWork::Statements(Statements { steps, pending, .. }) => {
                    let run = |step| match step {
                        Step::Write(command) => self.write(&command).map(Reply::Written),
                        Step::Read(command) => self.read(command),
                        Step::TransactWrite(it) => {
                            self.transact_write(&it).map(Reply::TransactWriteItems)
                        }
                        Step::TransactGet(it) => {
                            self.transact_get(&it).map(Reply::TransactGetItems)
                        }
                    };
                    pending.reply(steps.into_iter().map(run).collect())
                }
            },
        }
    }

    fn create(&mut self, input: create_table::Input) -> Result<Reply, ApiError> {
        self.tables_made += 1;
        let random = [self.tables_made; 32];
        let command = input.validate(&self.service, random, PARTITIONS)?;
        let outcome = self.decide(&command).map_err(|refusal| create_table::refused(&refusal))?;
        let Outcome::Creating(table) = outcome else {
            panic!("not an outcome of CreateTable: {outcome:?}");
        };
        Ok(Reply::CreateTable(create_table::Output::new(self.describe(&table))))
    }

    fn delete(&mut self, input: delete_table::Input) -> Result<Reply, ApiError> {
        let command = input.validate(&self.service)?;
        let outcome = self.decide(&command).map_err(|refusal| delete_table::refused(&refusal))?;
        let Outcome::Deleting(table) = outcome else {
            panic!("not an outcome of DeleteTable: {outcome:?}");
        };
        Ok(Reply::DeleteTable(delete_table::Output::new(self.describe(&table))))
    }

    fn alter(&mut self, alteration: &Alteration) -> Result<Reply, ApiError> {
        let command = alteration.validate(&self.catalog, &self.service)?;
        let name = alteration.table().local_name(&self.service)?;
        let before = self.catalog.table_by_name(name).cloned();
        let outcome = self.decide(&command).map_err(|refusal| alteration.refused(&refusal))?;
        let Outcome::Updated(table) = outcome else {
            panic!("not an outcome of UpdateTable: {outcome:?}");
        };
        let before = before.expect("only a table that is there is changed");
        Ok(alteration.reply(self.describe(&table).changed_from(before), &self.service))
    }

    fn write(&mut self, command: &ItemCommand) -> Result<Written, ApiError> {
        if !self.forwards {
            return self.evaluate(command);
        }
        let request = wire::Request::decode(wire::write_request(command, TIME_LEFT), &self.catalog);
        let wire::Request { work, remaining } = request.expect("a request");
        assert_eq!(remaining, TIME_LEFT);
        let wire::Work::Write(sent) = work else { panic!("{work:?}") };
        assert_eq!((sent.table(), sent.version()), (command.table(), command.version()));
        assert_eq!(
            (sent.location(), sent.collection()),
            (command.location(), command.collection())
        );
        let answer = WriteAnswer::Done(self.evaluate(&sent)).encode();
        match WriteAnswer::decode(answer, command).expect("an answer") {
            WriteAnswer::Done(result) => result,
            WriteAnswer::NotDone(reason) => panic!("{reason:?}"),
        }
    }

    fn evaluate(&mut self, command: &ItemCommand) -> Result<Written, ApiError> {
        let at = (command.table(), command.location().clone());
        let collection = command.collection().map(|collection| (at.0, collection.to_vec()));
        let collection_bytes = collection.and_then(|at| self.collections.get(&at).copied());
        let item = self.items.get(&at).cloned();
        let timestamp = Timestamp::ZERO.after(self.now);
        let evaluation = command.evaluate(Current {
            last_write: None,
            preview: command.preview(item.clone()),
            item: item.clone(),
            intent: self.intents.remove(&at),
            timestamp,
            collection_bytes: collection_bytes.unwrap_or_default(),
            late_indexes: Vec::new(),
            now: self.now,
        });
        if let ItemCommand::Prepare(prepare) = command {
            let (intent, written) = prepare.intent(item.as_ref(), evaluation, timestamp)?;
            self.intents.insert(at, Arc::new(intent));
            return Ok(written);
        }
        let place = |expiry| (at.0, expiry, at.1.clone());
        let ExpiryWrites { before, after } = evaluation.expiry;
        before.iter().for_each(|expiry| _ = self.expiries.remove(&place(*expiry)));
        self.expiries.extend(after.map(place));
        if let Some(local) = evaluation.local {
            self.write_local(at.0, local);
        }
        let before = self.items.get(&at).cloned();
        match evaluation.write {
            Some(ItemWrite::Put(item)) => {
                self.items.insert(at.clone(), item);
            }
            Some(ItemWrite::Delete) => {
                self.items.remove(&at);
            }
            None => {}
        }
        let after = self.items.get(&at).cloned();
        self.write_global(command.description(), [before.clone(), after]);
        if let Some(recording) = command.recording() {
            let partition = self.catalog.locate(at.0, &at.1).expect("a partition").id;
            let images = [before.as_ref(), self.items.get(&at)];
            self.changes.record(partition, recording, images, self.now);
        }
        evaluation.reply
    }

    /// Indexes apply a write at once.
    fn write_global(&mut self, table: &TableDescription, items: [Option<SharedItem>; 2]) {
        for index in &table.global_indexes {
            let [before, after] = items.each_ref().map(|item| {
                let entry = index.entry(&table.key_schema, item.as_ref()?.as_ref())?;
                Some((index.location(table, &entry).expect("it has all keys"), entry))
            });
            before.map(|(location, _)| self.items.remove(&(index.id, location)));
            self.items
                .extend(after.map(|(location, entry)| {
                    ((index.id, location), Arc::new(entry) as SharedItem)
                }));
        }
    }

    fn write_local(&mut self, table: TableId, local: LocalWrites) {
        for EntryWrite { index, location, before, after } in local.entries {
            let at = (table, index, location);
            assert_eq!(self.entries.get(&at).map(|entry| entry.size()), before);
            match after {
                Some(entry) => self.entries.insert(at, Arc::new(entry)),
                None => self.entries.remove(&at),
            };
        }
        self.collections.insert((table, local.collection), local.collection_bytes);
    }

    /// Reads part after part, each from the partition that holds it.
    fn read(&self, mut command: ReadCommand) -> Result<Reply, ApiError> {
        while let Some(part) = command.next() {
            let partition = part.partition(&self.catalog).expect("a partition");
            let part = part.within(&partition.range);
            let found = if self.forwards { self.look_up_there(&part) } else { self.look_up(&part) };
            command.found(&part, found);
        }
        command.reply()
    }

    fn look_up_there(&self, part: &Part) -> PartContent {
        let request = wire::Request::decode(wire::read_request(part, TIME_LEFT), &self.catalog);
        let work = request.expect("a request").work;
        let wire::Work::Read(sent) = work else { panic!("{work:?}") };
        assert_eq!(&sent, part);
        let answer = ReadAnswer::Found(self.look_up(&sent)).encode();
        match ReadAnswer::decode(answer, part).expect("an answer") {
            ReadAnswer::Found(found) => found,
            ReadAnswer::NotServing(_) | ReadAnswer::Failed(_) => panic!("not found"),
        }
    }

    fn look_up(&self, part: &Part) -> PartContent {
        match &part.place {
            Place::Item(location) => {
                PartContent::Item(self.items.get(&(part.table, location.clone())).cloned())
            }
            Place::Versioned(location, wanted) => {
                PartContent::Versioned(self.versioned((part.table, location.clone()), *wanted))
            }
            Place::Range(walk) => PartContent::Rows(self.range(part.table, walk)),
            Place::Near(range, query) => {
                let (probe, mut hits) =
                    (Probe::new(query.index.distance, &query.vector), Hits::default());
                for ((table, location), entry) in &self.items {
                    if *table == part.table && range.contains(location) {
                        hits.examine(query, &**entry, |vector| probe.rank(vector));
                    }
                }
                PartContent::Hits(hits.into())
            }
            Place::Shards(partition) => PartContent::Shards(self.changes.shards(*partition)),
            Place::Changes(walk) => PartContent::Changes(self.changes.walk(walk)),
        }
    }

    /// What a walk finds. A look at an index ends early, so that pages are made of several.
    fn range(&self, table: TableId, walk: &Walk) -> Rows {
        let mut found: Vec<(&Location, Row)> = match walk.source {
            Source::Items => {
                let items = self.items.iter().filter(|((of, _), _)| *of == table);
                let row = |item: &SharedItem| Row { item: Arc::clone(item), behind: None };
                items.map(|((_, location), item)| (location, row(item))).collect()
            }
            Source::LocalIndex(source) => {
                let entries = self.entries.iter();
                let entries =
                    entries.filter(|((of, index, _), _)| (*of, *index) == (table, source.index));
                let row = |location: &Location, entry: &SharedItem| {
                    let apart = IndexLocation::parse(location.as_bytes(), source.partition)
                        .expect("an entry");
                    let item = self.items.get(&(table, apart.item(source.sort).expect("an entry")));
                    let behind = source.with_items.then(|| item.expect("an entry's item").clone());
                    Row { item: Arc::clone(entry), behind }
                };
                entries.map(|((_, _, location), entry)| (location, row(location, entry))).collect()
            }
        };
        found.retain(|(location, _)| walk.range.contains(location));
        if walk.order == Order::Descending {
            found.reverse();
        }
        let mut room = walk.room;
        let mut rows = Rows::default();
        for (location, row) in found {
            if room.is_used_up() {
                break;
            }
            if walk.source != Source::Items && rows.rows.len() == LOOK {
                rows.unseen = Some(match walk.order {
                    Order::Ascending => {
                        let start = Bytes::copy_from_slice(location.as_bytes());
                        KeyRange { start, end: walk.range.end.clone() }
                    }
                    Order::Descending => {
                        let end = Some(location.successor());
                        KeyRange { start: walk.range.start.clone(), end }
                    }
                });
                break;
            }
            room.take(&row);
            rows.rows.push(row);
        }
        rows
    }

    fn find(&self, table: &TableReference) -> Option<&Arc<TableDescription>> {
        self.catalog.table_by_name(table.local_name(&self.service).ok()?)
    }

    fn describe(&self, table: &Arc<TableDescription>) -> DescribedTable {
        DescribedTable::new(Arc::clone(table), self.count(table), &self.service, self.now)
    }

    fn count(&self, table: &TableDescription) -> TableStatistics {
        let mut statistics = TableStatistics::default();
        for ((of, _), item) in &self.items {
            if *of == table.id {
                statistics.items += 1;
                statistics.bytes += u64::from(ItemView::size(item.as_ref()).0);
            }
        }
        for ((of, index, _), entry) in &self.entries {
            if *of == table.id {
                statistics.add_local_index(*index, 1, u64::from(entry.size().0));
            }
        }
        for index in &table.global_indexes {
            let entries = self.items.iter().filter(|((of, _), _)| *of == index.id);
            let sizes = entries.map(|(_, entry)| u64::from(entry.size().0));
            let held = sizes.fold((0, 0), |(count, bytes), size| (count + 1, bytes + size));
            statistics.global_indexes.insert(index.id, held);
        }
        statistics
    }
}
