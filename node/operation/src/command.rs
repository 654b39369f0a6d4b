//! Commands on one item: what a partition's leader evaluates.

use std::fmt;
use std::sync::Arc;

use stator_model::{
    DescriptionVersion, Intent, ItemView, LastWrite, Location, SharedItem, TableDescription,
    TableId, Timestamp, UnixMillis, planted,
};
use stator_protocol::ApiError;

use crate::capacity::Charge;
use crate::delete_item::DeleteItem;
use crate::expire_item::{ExpireItem, ExpiryWrites};
use crate::local_index::{LocalIndexes, LocalWrites};
use crate::merge::Merge;
use crate::put_item::PutItem;
use crate::recording::Recording;
use crate::transaction::{Admission, Finish, Prepare, RowCommand};
use crate::update_item::UpdateItem;
use crate::{Written, global_index, vector_index};

/// A write of one item, validated against one version of its table.
#[derive(Clone, Debug)]
pub enum ItemCommand {
    /// PutItem.
    Put(PutItem),
    /// UpdateItem.
    Update(UpdateItem),
    /// DeleteItem.
    Delete(DeleteItem),
    /// What no client asks for: the item may have expired.
    Expire(ExpireItem),
    /// A condition check of a transaction: a DeleteItem that deletes nothing.
    Check(DeleteItem),
    /// An action of a transaction is evaluated, and its item is held.
    Prepare(Prepare),
    /// An item is released, and written if the transaction has committed.
    Finish(Finish),
    /// A change of the row in which a transaction is decided.
    Row(Box<RowCommand>),
    /// A write of another region.
    Merge(Merge),
}

/// What a command comes to. Evaluating changes nothing.
#[derive(Clone, Debug)]
pub struct Evaluation {
    /// What it writes; `None` leaves the item as it is.
    pub write: Option<ItemWrite>,
    /// What it writes beside the item, in a table with local indexes.
    pub local: Option<LocalWrites>,
    /// What becomes of the item's place in the order of expiry, in a table whose items expire.
    pub expiry: ExpiryWrites,
    /// The answer, owed once the write is applied, or the refusal that depends on the item.
    pub reply: Result<Written, ApiError>,
    /// About how many bytes were looked at to find that out, but for what was [previewed](Preview).
    pub looked_at: usize,
}

impl Evaluation {
    /// Nothing is written but this, as far as the item goes.
    pub(crate) fn new(write: Option<ItemWrite>, reply: Result<Written, ApiError>) -> Self {
        Self { write, local: None, expiry: ExpiryWrites::default(), reply, looked_at: 0 }
    }

    /// Nothing is written, and the answer says why.
    pub(crate) fn refused(refusal: ApiError) -> Self {
        Self::new(None, Err(refusal))
    }
}

/// What was evaluated of a command before its turn: what depends on nothing but the item.
///
/// That is nearly all, and can take long: a condition may look at large values in many ways. One thread evaluates the commands of all
/// partitions, and others have time for it.
#[derive(Clone)]
pub struct Preview {
    /// The item that it was evaluated against.
    item: Option<SharedItem>,
    evaluation: Evaluation,
}

/// What a command finds.
#[derive(Clone, Default)]
pub struct Current {
    /// The item.
    pub item: Option<SharedItem>,
    /// What was evaluated ahead. It counts if the item is still the same.
    pub preview: Option<Box<Preview>>,
    /// Bytes of the item's collection; of no interest in a table without local indexes.
    pub collection_bytes: u64,
    /// Global indexes that are so far behind that no more may be fed to them.
    pub late_indexes: Vec<TableId>,
    /// For a finish, what its attempt holds of the item.
    pub intent: Option<Arc<Intent>>,
    /// The last write of the key, for a command that [asks for it](ItemCommand::reads_stamp).
    pub last_write: Option<LastWrite>,
    /// The timestamp that its write gets.
    pub timestamp: Timestamp,
    /// The time.
    pub now: UnixMillis,
}

/// What becomes of an item.
#[derive(Clone)]
pub enum ItemWrite {
    /// This, in its binary form: it is kept for a while, and a decoded one may take twenty times the memory.
    Put(SharedItem),
    /// Nothing.
    Delete,
}

impl fmt::Debug for ItemWrite {
    /// Without the item: contents of items stay out of logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Put(item) => f.debug_tuple("Put").field(&item.size()).finish(),
            Self::Delete => f.write_str("Delete"),
        }
    }
}

impl ItemWrite {
    /// The item that it leaves.
    pub(crate) fn after(&self) -> Option<&dyn ItemView> {
        match self {
            Self::Put(item) => Some(item.as_ref()),
            Self::Delete => None,
        }
    }
}

impl Preview {
    /// Whether it was evaluated against this, and not against something that only looks the same.
    fn is_about(&self, item: Option<&SharedItem>) -> bool {
        let place = |item: &SharedItem| Arc::as_ptr(item).cast::<()>();
        self.item.as_ref().map(place) == item.map(place) || planted!(PreviewedTooEarly)
    }
}

/// What every command has.
struct Target<'a> {
    table: &'a Arc<TableDescription>,
    location: &'a Location,
    charge: &'a Charge,
    local_indexes: Option<&'a LocalIndexes>,
}

impl ItemCommand {
    #[inline]
    fn target(&self) -> Target<'_> {
        let (table, location, charge, local_indexes) = match self.action() {
            Self::Put(it) => (&it.table, &it.location, &it.charge, it.local_indexes.as_ref()),
            Self::Update(it) => (&it.table, &it.location, &it.charge, it.local_indexes.as_ref()),
            Self::Delete(it) | Self::Check(it) => {
                (&it.table, &it.location, &it.charge, it.local_indexes.as_ref())
            }
            Self::Expire(it) => (&it.table, &it.location, &it.charge, it.local_indexes.as_ref()),
            Self::Finish(it) => (&it.table, &it.location, &it.charge, it.local_indexes.as_ref()),
            Self::Merge(it) => (&it.table, &it.location, &it.charge, it.local_indexes.as_ref()),
            Self::Row(it) => (&it.table, &it.location, &it.charge, None),
            Self::Prepare(_) => unreachable!("the action of a prepare is no prepare"),
        };
        Target { table, location, charge, local_indexes }
    }

    /// What is prepared, if this is a prepare; else the command itself.
    #[inline]
    pub(crate) fn action(&self) -> &Self {
        if let Self::Prepare(prepare) = self { prepare.action() } else { self }
    }

    /// The table, as the command was validated for it.
    pub fn description(&self) -> &Arc<TableDescription> {
        self.target().table
    }

    /// The life of the table that the command was validated for.
    pub fn table(&self) -> TableId {
        self.description().id
    }

    /// The version of the table's description that it was validated against.
    pub fn version(&self) -> DescriptionVersion {
        self.description().version
    }

    /// The same command on another description of its table: what a change of the table asks for.
    ///
    /// # Errors
    /// ValidationException, if the table is no longer one on which the request can be made.
    pub fn validated_again(self, table: &Arc<TableDescription>) -> Result<Self, ApiError> {
        match self {
            Self::Put(put) => put.validated_again(table).map(Self::Put),
            Self::Update(update) => update.validated_again(table).map(Self::Update),
            Self::Delete(delete) => delete.validated_again(table).map(Self::Delete),
            Self::Check(check) => check.validated_again(table).map(Self::Check),
            Self::Expire(ExpireItem { location, entry, .. }) => {
                Ok(Self::Expire(ExpireItem::new(table, location, entry)))
            }
            Self::Prepare(prepare) => prepare.validated_again(table).map(Self::Prepare),
            Self::Finish(Finish { location, attempt, commit, .. }) => {
                Ok(Self::Finish(Finish::new(table, location, attempt, commit)))
            }
            Self::Merge(Merge { from, write, item, .. }) => {
                Merge::new(table, from, write, item).map(Self::Merge)
            }
            Self::Row(row) => Ok(Self::Row(Box::new(RowCommand::new(table, row.key, row.change)))),
        }
    }

    /// Where the item lies.
    pub fn location(&self) -> &Location {
        self.target().location
    }

    /// Whether it is refused if the disk is nearly full. What ends a transaction never is.
    pub fn adds_data(&self) -> bool {
        matches!(self.action(), Self::Put(_) | Self::Update(_))
            || matches!(self, Self::Merge(merge) if !merge.write.is_delete)
    }

    /// Whether it is a put or a delete that neither depends on the old item nor returns it.
    pub fn replaces_item(&self) -> bool {
        if let Self::Put(put) = self {
            return put.precondition.condition().is_none() && !put.return_old;
        }
        matches!(self, Self::Delete(delete) if delete.precondition.condition().is_none() && !delete.return_old)
    }

    /// Whether it needs the stamp of what it finds. Other writes get a later one without a look.
    #[inline]
    pub fn reads_stamp(&self) -> bool {
        matches!(self, Self::Merge(_) | Self::Expire(_)) && self.description().global().is_some()
    }

    /// What the locations of the item's collection begin with, if evaluating asks for the collection's size:
    /// in a table with local indexes.
    pub fn collection(&self) -> Option<&[u8]> {
        self.local_indexes().map(|indexes| indexes.collection(self.location()))
    }

    pub(crate) fn local_indexes(&self) -> Option<&LocalIndexes> {
        self.target().local_indexes
    }

    pub(crate) fn charge(&self) -> &Charge {
        self.target().charge
    }

    /// Whether no client has asked for it.
    pub fn is_by_service(&self) -> bool {
        matches!(self, Self::Put(PutItem { is_loaded: true, .. }) | Self::Expire(_))
    }

    /// Whether it takes no units: no client has asked for it, or it is paid with its prepares or in another region.
    pub fn is_free(&self) -> bool {
        self.is_by_service() || matches!(self, Self::Finish(_) | Self::Row(_) | Self::Merge(_))
    }

    /// Where it gets units of its table, if it takes any.
    pub fn admission(&self) -> Option<Admission> {
        if let Self::Prepare(prepare) = self {
            return Some(prepare.admission);
        }
        (!self.is_free()).then_some(Admission::AtReplica)
    }

    /// Whether it has to wait until this intent of its item is finished.
    pub fn waits_for(&self, intent: &Intent) -> bool {
        match (self, self.action()) {
            (Self::Finish(_), _) => false,
            (Self::Prepare(_), Self::Check(_)) => intent.writes(),
            (Self::Prepare(_), _) => true,
            (_, _) => !planted!(WritesPassIntents),
        }
    }

    /// How the write is recorded, if anything reads it.
    pub fn recording(&self) -> Option<Recording<'_>> {
        Recording::of(self.description(), self.is_by_service())
    }

    /// Evaluates ahead what depends on this item alone. What is free depends on more, and is little.
    pub fn preview(&self, item: Option<SharedItem>) -> Option<Box<Preview>> {
        if self.is_free() {
            return None;
        }
        let evaluation = self.evaluate_item(item.clone(), &Current::default());
        let evaluation = Evaluation { looked_at: 0, ..evaluation };
        Some(Box::new(Preview { item, evaluation }))
    }

    /// What becomes of the item.
    fn evaluate_item(&self, item: Option<SharedItem>, current: &Current) -> Evaluation {
        match self {
            Self::Put(put) => put.precondition.guard(item, |item| put.evaluate(item)),
            Self::Update(update) => {
                update.precondition.guard(update.found(item), |item| update.evaluate(item))
            }
            Self::Delete(delete) => delete.precondition.guard(item, |item| delete.evaluate(item)),
            Self::Check(check) => check
                .precondition
                .guard(item, |item| Evaluation { write: None, ..check.evaluate(item) }),
            Self::Expire(expire) => expire.evaluate(item, current.now),
            Self::Prepare(prepare) => prepare.action().evaluate_item(item, current),
            Self::Finish(finish) => finish.evaluate(current.intent.as_deref()),
            Self::Merge(merge) => merge.evaluate(current.last_write),
            Self::Row(row) => row.evaluate(item.as_ref(), current.timestamp),
        }
    }

    /// What the command comes to if it finds this. For a prepare it is what its action would: see [`Prepare::intent`].
    pub fn evaluate(&self, mut current: Current) -> Evaluation {
        let Target { table, location, charge, local_indexes } = self.target();
        let (item, attribute) = (current.item.take(), table.expiry_attribute());
        // What global indexes take is only reported: a command that does not ask does not pay for the sum.
        let is_summed = !table.global_indexes.is_empty() && charge.is_wanted();
        let is_late = !current.late_indexes.is_empty();
        let is_needed = local_indexes.is_some() || attribute.is_some() || is_summed || is_late;
        let before = item.clone().filter(|_| is_needed);
        let mut evaluation = match current.preview.take().filter(|it| it.is_about(item.as_ref())) {
            Some(preview) => preview.evaluation,
            None => self.evaluate_item(item, &current),
        };
        // IMPORTANT: nothing refuses a finish. Its prepare was held to these limits.
        let may_refuse = !matches!(self, Self::Finish(_));
        if let Some(indexes) = local_indexes {
            let found = (before.as_ref(), current.collection_bytes);
            // A merge that a full collection refused would hold up all that follow it.
            let may_refuse = may_refuse && !matches!(self, Self::Merge(_));
            evaluation = indexes.complete(location, found, evaluation, may_refuse);
        }
        if let Some(write) = &evaluation.write {
            let before = before.as_ref().map(|item| item.as_ref() as &dyn ItemView);
            let late = global_index::first_of(&current.late_indexes, table, before, write.after());
            if let Some(index) = late.filter(|_| may_refuse) {
                return Evaluation::refused(global_index::held_up(table, index));
            }
            let leaves_entry = matches!(self, Self::Expire(ExpireItem { has_entry: false, .. }));
            if let Some(attribute) = attribute.filter(|_| !leaves_entry) {
                evaluation.expiry = ExpiryWrites::of(attribute, before, write.after());
            }
            if let (true, Ok(written)) = (is_summed, &mut evaluation.reply) {
                written.consumed.add_global(global_index::arms(table, before, write.after()));
                written
                    .consumed
                    .add_vectors(vector_index::written_bytes(table, [before, write.after()]));
            }
        }
        evaluation
    }
}
