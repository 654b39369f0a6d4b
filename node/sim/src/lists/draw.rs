//! What clients of lists ask next.

use stator_catalog::Catalog;

use super::bodies::group;
use super::{Action, Ask, Change, Deed, Form, Key, Last, Lists, Way};
use crate::client::{kind_of, table_name};
use crate::content::KeyKind;
use crate::plan::TransactionPlan;
use crate::random::Random;

impl Key {
    /// All lists of the tables that a catalog has under so many names.
    pub fn all(catalog: &Catalog, names: u64, plan: &TransactionPlan) -> Vec<Self> {
        let id = |name| catalog.tables().find(|it| it.name == table_name(name)).map(|it| it.id);
        let tables = (0..names).filter_map(|name| Some((id(name)?, name)));
        let (accounts, slots) = (plan.accounts, plan.accounts + plan.others);
        let of = |(table, name)| {
            (0..slots).map(move |slot| Self { table, name, slot, is_account: slot < accounts })
        };
        tables.flat_map(of).collect()
    }

    fn has_account(self, other: Self) -> bool {
        other.is_account && other.table == self.table
    }
}

/// So many of these, in any order.
fn some(keys: &[Key], count: u64, random: &mut Random) -> Vec<Key> {
    let mut left = keys.to_vec();
    let take = |_| (!left.is_empty()).then(|| left.swap_remove(random.place(left.len())));
    (0..count).filter_map(take).collect()
}

impl Ask {
    /// A read of this list, and perhaps of others.
    pub fn draw_read(key: Key, all: &[Key], random: &mut Random) -> Self {
        let with =
            |is_in: &dyn Fn(Key) -> bool| all.iter().copied().filter(|it| is_in(*it)).collect();
        match random.below(10) {
            0 | 1 => Self::Read(Way::Get { consistent: true }, vec![key]),
            2 => Self::Read(Way::Get { consistent: random.chance(1, 2) }, vec![key]),
            3 => {
                let by_write = kind_of(key.name) == KeyKind::Composite && random.chance(1, 2);
                let keys = with(&|it| it.table == key.table && group(it) == group(key));
                Self::Read(Way::Query { by_write }, keys)
            }
            4..7 if key.is_account => Self::Read(Way::Together, with(&|it| key.has_account(it))),
            _ => {
                let others: Vec<Key> = with(&|it| it != key);
                let mut keys = some(&others, random.within(1, 3), random);
                keys.insert(random.place(keys.len() + 1), key);
                Self::Read(Way::Together, keys)
            }
        }
    }
}

impl Lists {
    /// Draws and notes a change of some of these lists, which are known to end so.
    pub fn draw_change(
        &mut self,
        number: u64,
        (all, known): (&[Key], impl Fn(Key) -> Last),
        random: &mut Random,
    ) {
        let is_plain = random.chance(1, 5);
        let keys = some(all, if is_plain { 1 } else { random.within(1, 4) }, random);
        let mut actions: Vec<Action> = Vec::new();
        for key in keys {
            let deed = draw_deed((key, known(key)), (is_plain, actions.is_empty()), random);
            let depends = deed == Deed::Check || !is_plain && random.chance(1, 6);
            let expects = depends.then(|| known(key));
            actions.insert(random.place(actions.len() + 1), Action { key, deed, expects });
        }
        transfer(&mut actions, random);
        let last = self.changes.values().rev().find_map(Change::token);
        let form = match random.below(8) {
            _ if is_plain => Form::Plain,
            0 => Form::Transaction(None),
            1 => Form::Transaction(last),
            _ => Form::Transaction(Some(number)),
        };
        self.note_change(number, form, actions);
    }

    /// Notes a transaction that appends to one list, and makes or deletes another that ends so.
    pub fn toggle(&mut self, number: u64, one: Key, (other, last): (Key, Last)) {
        let deed = if last.is_some() { Deed::Delete } else { Deed::Put };
        let actions = [(one, Deed::Append(0)), (other, deed)];
        let actions = actions.map(|(key, deed)| Action { key, deed, expects: None });
        self.note_change(number, Form::Transaction(None), actions.into());
    }

    fn note_change(&mut self, number: u64, form: Form, actions: Vec<Action>) {
        self.tables.extend(actions.iter().map(|it| it.key.table));
        self.changes.insert(number, Change { form, actions, tries: Vec::new() });
    }
}

fn draw_deed(
    (key, last): (Key, Last),
    (is_plain, is_first): (bool, bool),
    random: &mut Random,
) -> Deed {
    match random.below(10) {
        _ if is_first && !is_plain => Deed::Append(0),
        0..3 if !is_plain => Deed::Check,
        _ if key.is_account => Deed::Append(0),
        3 => Deed::Put,
        4 => Deed::Delete,
        5.. if last.is_some() => Deed::Delete,
        _ => Deed::Append(0),
    }
}

/// Moves money between the accounts of each table that these actions append to.
fn transfer(actions: &mut [Action], random: &mut Random) {
    let mut rest = actions;
    while let Some((one, others)) = rest.split_first_mut() {
        let mut accounts = others.iter_mut().filter(|it| one.key.has_account(it.key));
        if let (true, Deed::Append(from)) = (one.key.is_account, &mut one.deed)
            && let Some(Action { deed: Deed::Append(to), .. }) = accounts.next()
        {
            let amount = random.within(1, 1_000).cast_signed();
            (*from, *to) = (*from - amount, *to + amount);
        }
        rest = others;
    }
}
