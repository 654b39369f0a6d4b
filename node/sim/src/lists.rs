//! Lists: the items that clients of transactions write and read, and what these clients saw.
//!
//! They lie in the same tables as the [registers](crate::history), under keys of their own, and have all that puts an item into indexes
//! and into the order of expiry. Each change has a number that no other has, and appends it to its lists. So the last number of a list
//! says which change a read saw. The first lists of a table are accounts, too: their balances add up to 0.

mod answers;
mod bodies;
mod draw;

use std::collections::{BTreeMap, BTreeSet};

use stator_model::TableId;

pub use self::bodies::{NUMBERS, SLOT, is_list};
use crate::content::{WriteNumber, has_expired};
use crate::linear::{Call, Moment};

/// A list: one key in one life of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key {
    /// The life of the table.
    pub table: TableId,
    /// Its name.
    pub name: u64,
    /// Which of its lists.
    pub slot: u64,
    /// Whether it is an account. Those are only appended to.
    pub is_account: bool,
}

impl Key {
    /// Whether what this change leaves of it has expired, where items expire.
    pub fn expires_with(self, number: u64) -> bool {
        !self.is_account && has_expired(WriteNumber(number))
    }
}

/// The last number of a list; `None` if there is no item.
pub type Last = Option<u64>;

/// What becomes of a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deed {
    /// It gets the number, and so much more balance.
    Append(i64),
    /// It begins anew with the number.
    Put,
    /// It goes.
    Delete,
    /// Nothing.
    Check,
}

/// What a change does with one list.
#[derive(Clone, Copy, Debug)]
pub struct Action {
    /// The list.
    pub key: Key,
    /// What becomes of it.
    pub deed: Deed,
    /// On condition that it ends so.
    pub expects: Option<Last>,
}

/// How a change is asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// PutItem, UpdateItem or DeleteItem.
    Plain,
    /// TransactWriteItems, with this token if any. One of its actions appends.
    Transaction(Option<u64>),
}

/// One call of an application that writes.
#[derive(Clone, Debug)]
pub struct Change {
    /// How it is asked for.
    pub form: Form,
    /// What it does.
    pub actions: Vec<Action>,
    /// Its requests, in their order. Only one with a token has several.
    pub tries: Vec<Call<Fate>>,
}

impl Change {
    /// Its token.
    pub const fn token(&self) -> Option<u64> {
        if let Form::Transaction(token) = self.form { token } else { None }
    }

    /// When it was asked for first.
    pub fn called(&self) -> Moment {
        self.tries.first().map_or(0, |it| it.called)
    }

    /// When it was first answered with success.
    pub fn acknowledged(&self) -> Option<Moment> {
        self.tries.iter().filter(|it| it.operation == Fate::Done).filter_map(|it| it.returned).min()
    }
}

/// What a client knows of a try.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// This try or another has done it.
    Done,
    /// Neither this try nor an earlier one does it.
    Cancelled,
    /// Likewise, because another change has its token.
    Mismatch,
    /// This try does not do it.
    NotDone,
    /// Nothing.
    Unknown,
}

/// How lists are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Way {
    /// TransactGetItems.
    Together,
    /// GetItem.
    Get {
        /// With `ConsistentRead`.
        consistent: bool,
    },
    /// A consistent Query. It reads each item at a moment of its own.
    Query {
        /// By a local index, or by the table's key.
        by_write: bool,
    },
}

/// What a client of lists asks.
#[derive(Clone, Debug)]
pub enum Ask {
    /// A try of a change.
    Write {
        /// The number of the change.
        number: u64,
        /// Which of its tries, from 0 on.
        nth: usize,
    },
    /// A read of these lists.
    Read(Way, Vec<Key>),
}

/// What was found at one moment.
pub type Found = Vec<(Key, Last)>;

/// All that clients of lists asked and saw.
#[derive(Clone, Debug, Default)]
pub struct Lists {
    /// By their numbers.
    pub changes: BTreeMap<u64, Change>,
    /// Consistent reads, and the items for which conditions did not hold.
    pub reads: Vec<Call<Found>>,
    /// What eventually consistent reads found.
    pub glances: Vec<Call<Found>>,
    /// The lives of tables that changes were about.
    pub tables: BTreeSet<TableId>,
    /// Reads of all accounts of a table, whose sums were right.
    pub audits: u64,
}

impl Lists {
    /// Notes that a change is sent, once more or for the first time.
    pub fn try_change(&mut self, number: u64, called: Moment) -> Option<Ask> {
        let tries = &mut self.changes.get_mut(&number)?.tries;
        tries.push(Call { called, returned: None, operation: Fate::Unknown });
        Some(Ask::Write { number, nth: tries.len() - 1 })
    }

    /// The lists that a request is about.
    pub fn keys(&self, ask: &Ask) -> Vec<Key> {
        match ask {
            Ask::Write { number, .. } => self.actions(*number).iter().map(|it| it.key).collect(),
            Ask::Read(_, keys) => keys.clone(),
        }
    }

    fn actions(&self, number: u64) -> &[Action] {
        self.changes.get(&number).map_or(&[], |change| &change.actions)
    }
}
