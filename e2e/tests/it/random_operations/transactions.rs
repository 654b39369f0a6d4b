//! Transactions over all tables: what they do or why they are cancelled, and what they cost.

use std::collections::BTreeMap;

use aws_sdk_dynamodb::operation::transact_write_items::TransactWriteItemsError;
use aws_sdk_dynamodb::types::{
    CancellationReason, ConditionCheck, Delete, Get, Put, ReturnConsumedCapacity, TransactGetItem,
    TransactWriteItem, Update,
};
use stator_e2e::oracle::{Draw, Invent, Item, Table, Value, item_size, project};
use stator_e2e::random::Random;

use super::batches::assert_all_charged;
use super::charge::{Units, sum, units, write_units};
use super::demand::Demand;
use super::words::{Verdict, Words, on_failure};
use super::{Run, draw_item, draw_target};

/// An action of a transaction, and what the model says of it.
#[derive(Debug)]
struct Action {
    table: String,
    key: Item,
    before: Option<Item>,
    after: Option<Item>,
    verdict: Verdict,
    /// The item of its reason, if its condition fails.
    shown: Option<Item>,
    sent: TransactWriteItem,
}

impl Run {
    pub(super) async fn transact_write(&mut self, random: &mut Random) {
        // Of many random conditions one would always fail.
        let may_fail = random.one_in(3);
        let mut drawn = BTreeMap::new();
        for place in 0..=random.below(12) {
            let action = std::iter::repeat_with(|| self.draw_action(random))
                .flatten()
                .find(|it| may_fail || matches!(it.verdict, Verdict::Success))
                .expect("there is no end");
            drawn.insert((action.table.clone(), action.key.clone()), (place, action));
        }
        let actions: BTreeMap<u64, Action> = drawn.into_values().collect();
        let actions: Vec<Action> = actions.into_values().collect();
        let request = self.client.transact_write_items();
        let request = request
            .set_transact_items(Some(actions.iter().map(|it| it.sent.clone()).collect()))
            .client_request_token(random.next().to_string())
            .return_consumed_capacity(ReturnConsumedCapacity::Total);
        let answer = request.clone().send().await.map_err(|error| error.into_service_error());
        let commits = actions.iter().all(|it| matches!(it.verdict, Verdict::Success));
        match answer {
            Ok(answer) if commits => {
                let charged = by_table(actions.iter().map(|it| (&it.table, self.units_of(it))));
                assert_all_charged(answer.consumed_capacity(), &charged);
            }
            Err(TransactWriteItemsError::TransactionCanceledException(it)) if !commits => {
                assert_reasons(it.cancellation_reasons(), &actions);
                self.counts.cancelled += 1;
                return;
            }
            answer => panic!("{answer:#?} for {actions:?}"),
        }
        if random.one_in(3) {
            let again = request.send().await.expect("a token may come again");
            let read = actions.iter().map(|it| (&it.table, units(it.size(), 4096, 2.0)));
            assert_all_charged(again.consumed_capacity(), &by_table(read));
        }
        for Action { table, key, after, .. } in actions {
            let table = self.model.get_mut(&table).expect("the table exists");
            match after {
                Some(item) => table.put(item),
                None => table.delete(&key),
            };
        }
        self.counts.transactions += 1;
    }

    pub(super) async fn transact_get(&mut self, random: &mut Random) {
        let (mut keys, mut gets, mut expected) = (Vec::new(), Vec::new(), Vec::new());
        let mut charged = Vec::new();
        for _ in 0..=random.below(30) {
            let (name, table) = self.draw_table(random);
            let key = draw_target(table, random);
            if keys.contains(&(name, key.clone())) {
                continue;
            }
            let stored = table.get(&key);
            let about = stored.cloned().unwrap_or_else(|| Draw::new(random).attributes());
            let paths = random.one_in(2).then(|| Invent::new(random, &about).paths());
            let words = Words::of_read(None, None, paths.as_deref(), random);
            let get = Get::builder()
                .table_name(name)
                .set_key(Some(Draw::new(random).spelt(&key)))
                .set_projection_expression(words.projection.clone())
                .set_expression_attribute_names(words.names());
            gets.push(TransactGetItem::builder().get(get.build().expect("complete")).build());
            let shown = |item: &Item| paths.as_ref().map_or(item.clone(), |it| project(item, it));
            expected.push(stored.map(shown).filter(|item| !item.is_empty()));
            charged.push((name, units(stored.map_or(0, item_size), 4096, 2.0)));
            keys.push((name, key));
        }
        let request = self.client.transact_get_items().set_transact_items(Some(gets));
        let answer = request.return_consumed_capacity(ReturnConsumedCapacity::Total).send().await;
        let answer = answer.expect("nothing is in its way");
        let items = answer.responses().iter().map(|it| it.item().map(Value::item_from_sdk));
        assert_eq!(items.collect::<Vec<_>>(), expected, "{keys:?}");
        assert_all_charged(answer.consumed_capacity(), &by_table(charged.into_iter()));
        self.counts.transactions += 1;
    }

    fn draw_table(&self, random: &mut Random) -> (&String, &Table) {
        self.model.iter().nth(random.index(self.model.len())).expect("below the count")
    }

    /// Nothing if it would be refused before any item is looked at.
    fn draw_action(&self, random: &mut Random) -> Option<Action> {
        if random.one_in(3) { self.draw_update_action(random) } else { self.draw_other(random) }
    }

    fn draw_update_action(&self, random: &mut Random) -> Option<Action> {
        let (name, _) = self.draw_table(random);
        let drawn = self.draw_update(name, random);
        if drawn.legacy || !drawn.static_complaints().is_empty() {
            return None;
        }
        let words = Words::of_write(&drawn.actions, drawn.demand.test());
        let (on_failure, shown) = on_failure(drawn.before.as_ref(), random);
        let update = Update::builder()
            .table_name(name)
            .set_key(Some(Draw::new(random).spelt(&drawn.key)))
            .update_expression(words.update.clone()?)
            .set_condition_expression(words.condition.clone())
            .set_expression_attribute_names(words.names())
            .set_expression_attribute_values(words.values())
            .set_return_values_on_condition_check_failure(on_failure);
        let after = drawn.after();
        Some(Action {
            table: name.clone(),
            verdict: drawn.verdict(&after),
            after: after.unwrap_or_default(),
            key: drawn.key,
            before: drawn.before,
            shown,
            sent: TransactWriteItem::builder().update(update.build().expect("complete")).build(),
        })
    }

    /// A put, a delete or a check.
    fn draw_other(&self, random: &mut Random) -> Option<Action> {
        let (name, table) = self.draw_table(random);
        let item = random.one_in(2).then(|| draw_item(table, random));
        let key = item.as_ref().map(|item| table.schema().key_item(item));
        let key = key.unwrap_or_else(|| draw_target(table, random));
        let before = table.get(&key).cloned();
        let about = before.clone().unwrap_or_else(|| Draw::new(random).attributes());
        let demand =
            if random.one_in(2) { Demand::draw(&about, false, random) } else { Demand::Nothing };
        let holds = demand.holds(&before.clone().unwrap_or_default());
        let verdict = if holds { Verdict::Success } else { Verdict::ConditionFailed };
        let words = Words::of_write(&[], demand.test());
        let (on_failure, shown) = on_failure(before.as_ref(), random);
        // The builders of the SDK have no trait in common.
        macro_rules! complete {
            ($builder:expr) => {
                $builder
                    .table_name(name)
                    .set_condition_expression(words.condition.clone())
                    .set_expression_attribute_names(words.names())
                    .set_expression_attribute_values(words.values())
                    .set_return_values_on_condition_check_failure(on_failure)
                    .build()
            };
        }
        let spelt = Some(Draw::new(random).spelt(item.as_ref().unwrap_or(&key)));
        let sent = TransactWriteItem::builder();
        let (sent, after) = if item.is_some() {
            (sent.put(complete!(Put::builder().set_item(spelt)).ok()?), item)
        } else if random.one_in(3) {
            (sent.delete(complete!(Delete::builder().set_key(spelt)).ok()?), None)
        } else {
            // A check needs a condition.
            let check = complete!(ConditionCheck::builder().set_key(spelt)).ok()?;
            (sent.condition_check(check), before.clone())
        };
        Some(Action { table: name.clone(), key, before, after, verdict, shown, sent: sent.build() })
    }

    /// The units of the table count twice, and those of indexes once.
    fn units_of(&self, action: &Action) -> Units {
        let schema = self.model.get(&action.table).expect("the table exists").schema();
        let once = write_units(schema, action.before.as_ref(), action.after.as_ref());
        sum(&once, &units(action.size(), 1024, 1.0))
    }
}

impl Action {
    /// The size that is charged.
    fn size(&self) -> usize {
        self.before.iter().chain(&self.after).map(item_size).max().unwrap_or(0)
    }
}

/// Each condition that fails has its reason, and of invalid actions the first.
fn assert_reasons(reasons: &[CancellationReason], actions: &[Action]) {
    assert_eq!(reasons.len(), actions.len());
    let first_invalid = actions.iter().position(|it| matches!(it.verdict, Verdict::Invalid(_)));
    for (at, (reason, action)) in reasons.iter().zip(actions).enumerate() {
        let (code, text) = (reason.code().expect("a code"), reason.message());
        let item = reason.item().map(Value::item_from_sdk);
        let is_right = match &action.verdict {
            Verdict::ConditionFailed => {
                let failed = ("ConditionalCheckFailed", Some("The conditional request failed"));
                (code, text) == failed && item == action.shown
            }
            Verdict::Invalid(texts) if first_invalid == Some(at) => {
                let fits = texts.iter().any(|it| text.is_some_and(|text| text.contains(it)));
                code == "ValidationError" && fits && item.is_none()
            }
            Verdict::Success | Verdict::Invalid(_) => (code, text, item) == ("None", None, None),
        };
        assert!(is_right, "reason {at} of {reasons:?} is not that of {action:?}");
    }
}

fn by_table<'a>(charged: impl Iterator<Item = (&'a String, Units)>) -> BTreeMap<String, Units> {
    let mut tables = BTreeMap::new();
    for (table, units) in charged {
        let all = tables.entry(table.clone()).or_insert(0.0..=0.0);
        *all = sum(all, &units);
    }
    tables
}
