//! Whether a condition holds for an item.
//!
//! What the item does not have, or has of another type, is never an error: a predicate about it is
//! false, all but `<>`, which is true. So it is about the size of what has none, such as a number.
//!
//! Filters run over every item of a Scan, so values are borrowed from the item and from the condition. An expression can ask
//! hundreds of questions about values of hundreds of kilobytes: those that were answered are remembered, and what is looked at is
//! counted, so that a page can end before it has taken long.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, HashSet};
use std::ptr;

use memchr::memmem;
use stator_model::{AttributeValue, Item, Number, SetMembers};

use super::{Comparator, Condition, Operand};

/// Bytes of a text from which on it is quicker to remember an answer than to find it again.
const LARGE: usize = 1024;
/// What a comparison of small values counts for.
const COMPARED: usize = 2;
/// How many bytes of a text are searched while one of another value is looked at.
const SEARCHED: usize = 8;

impl Condition {
    /// Whether it holds for this item. For the item that is not there, ask about the empty one.
    pub fn holds(&self, item: &Item) -> bool {
        self.weigh(item).0
    }

    /// The same, and what that took: about how many bytes were looked at.
    pub fn weigh(&self, item: &Item) -> (bool, usize) {
        let mut evaluation = Evaluation { item, known: Known::default() };
        let holds = evaluation.holds(self);
        (holds, evaluation.known.looked_at)
    }
}

/// A condition that is evaluated.
struct Evaluation<'i> {
    item: &'i Item,
    known: Known<'i>,
}

/// What was found out so far about large values. They are known by where they lie, in the item or in the condition.
#[derive(Default)]
struct Known<'i> {
    answers: BTreeMap<(Question, Place, Place), bool>,
    characters: BTreeMap<Place, usize>,
    bytes: BTreeMap<Place, usize>,
    /// What is in sets and lists: nothing after the first question about one, an index from the second on.
    elements: BTreeMap<Place, Option<Elements<'i>>>,
    /// Bytes.
    looked_at: usize,
}

type Place = *const AttributeValue;

/// What is asked about two values.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Question {
    Compare(Comparator),
    BeginsWith,
    Contains,
}

/// What is in a set or a list, to be looked up.
enum Elements<'i> {
    Members(SetMembers<'i>),
    List(HashSet<&'i AttributeValue>),
}

impl<'i> Evaluation<'i> {
    fn holds(&mut self, condition: &'i Condition) -> bool {
        stator_model::pause::point();
        match condition {
            Condition::And(parts) => parts.iter().all(|part| self.holds(part)),
            Condition::Or(parts) => parts.iter().any(|part| self.holds(part)),
            Condition::Not(part) => !self.holds(part),
            Condition::Compare { left, comparator, right } => {
                match (self.value(left), self.value(right)) {
                    (Some(left), Some(right)) => self.known.compare(&left, *comparator, &right),
                    (_, None) | (None, _) => *comparator == Comparator::NotEqual,
                }
            }
            Condition::Between { value, lower, upper } => {
                let Some(value) = self.value(value) else { return false };
                let mut is = |comparator, bound| {
                    let bound = self.value(bound);
                    bound.is_some_and(|bound| self.known.compare(&value, comparator, &bound))
                };
                is(Comparator::GreaterOrEqual, lower) && is(Comparator::LessOrEqual, upper)
            }
            Condition::In { value, options } => {
                let Some(value) = self.value(value) else { return false };
                options.iter().any(|option| {
                    let option = self.value(option);
                    option.is_some_and(|option| {
                        self.known.compare(&value, Comparator::Equal, &option)
                    })
                })
            }
            Condition::Exists(path) => path.value_in(self.item).is_some(),
            Condition::NotExists(path) => path.value_in(self.item).is_none(),
            Condition::HasType { value, type_name } => {
                self.value(value).is_some_and(|value| value.type_name() == *type_name)
            }
            Condition::BeginsWith { value, prefix } => {
                let both = self.value(value).zip(self.value(prefix));
                both.is_some_and(|(value, prefix)| self.known.begins_with(&value, &prefix))
            }
            Condition::Contains { value, element } => {
                // What is not borrowed is the size of something, and contains nothing.
                let Some(Cow::Borrowed(value)) = self.value(value) else { return false };
                self.value(element).is_some_and(|element| self.known.contains(value, &element))
            }
        }
    }

    /// The value that an operand has for this item, if it has one.
    fn value(&mut self, operand: &'i Operand) -> Option<Cow<'i, AttributeValue>> {
        match operand {
            Operand::Path(path) => path.value_in(self.item).map(Cow::Borrowed),
            Operand::Value(value) => Some(Cow::Borrowed(value.as_ref())),
            Operand::Size(of) => {
                let of = self.value(of)?;
                let size = self.known.size(&of)?;
                Some(Cow::Owned(AttributeValue::N(whole_number(size))))
            }
        }
    }
}

impl<'i> Known<'i> {
    /// The answer to a question, found once if it is about large values.
    fn answer(
        &mut self,
        (question, left, right): (Question, &AttributeValue, &AttributeValue),
        is_large: bool,
        find: impl FnOnce(&mut Self) -> bool,
    ) -> bool {
        if !is_large {
            return find(self);
        }
        let key = (question, ptr::from_ref(left), ptr::from_ref(right));
        if let Some(answer) = self.answers.get(&key) {
            return *answer;
        }
        let answer = find(self);
        self.answers.insert(key, answer);
        answer
    }

    fn compare(
        &mut self,
        left: &AttributeValue,
        comparator: Comparator,
        right: &AttributeValue,
    ) -> bool {
        let are_large = is_large(left) && is_large(right);
        self.answer((Question::Compare(comparator), left, right), are_large, |known| {
            known.looked_at += COMPARED.max(if are_large { common_size(left, right) } else { 0 });
            let ordered = |wanted: fn(Ordering) -> bool| order(left, right).is_some_and(wanted);
            match comparator {
                Comparator::Equal => left == right,
                Comparator::NotEqual => left != right,
                Comparator::Less => ordered(Ordering::is_lt),
                Comparator::LessOrEqual => ordered(Ordering::is_le),
                Comparator::Greater => ordered(Ordering::is_gt),
                Comparator::GreaterOrEqual => ordered(Ordering::is_ge),
            }
        })
    }

    fn begins_with(&mut self, value: &AttributeValue, prefix: &AttributeValue) -> bool {
        let are_large = is_large(value) && is_large(prefix);
        self.answer((Question::BeginsWith, value, prefix), are_large, |known| {
            known.looked_at += if are_large && is_text(prefix) { prefix.size() } else { 0 };
            begins_with(value, prefix)
        })
    }

    fn contains(&mut self, value: &'i AttributeValue, element: &AttributeValue) -> bool {
        // A map contains nothing, and is not looked at.
        let is_large = is_large(value) && !matches!(value, AttributeValue::M(_));
        let is_text = is_text(value);
        self.answer((Question::Contains, value, element), is_large, |known| {
            if is_large
                && !is_text
                && let Some(is_found) = known.look_up(value, element)
            {
                return is_found;
            }
            if is_large {
                known.looked_at += value.size() / if is_text { SEARCHED } else { 1 };
            }
            contains(value, element)
        })
    }

    /// Whether a set or a list has an element, by its index. `None` at the first question about it.
    fn look_up(&mut self, within: &'i AttributeValue, element: &AttributeValue) -> Option<bool> {
        let place = ptr::from_ref(within);
        if let Entry::Vacant(first) = self.elements.entry(place) {
            first.insert(None);
            return None;
        }
        // A lookup hashes all of the element.
        let hashed = self.bytes(element);
        if hashed > self.bytes(within) {
            return Some(false);
        }
        self.looked_at += hashed;
        let elements = self.elements.get_mut(&place)?;
        if elements.is_none() {
            *elements = Elements::of(within);
        }
        Some(elements.as_ref()?.have(element))
    }

    /// The bytes of a large value, which is walked once for that. 0 for a small one.
    fn bytes(&mut self, of: &AttributeValue) -> usize {
        if !is_large(of) {
            return 0;
        }
        *self.bytes.entry(ptr::from_ref(of)).or_insert_with(|| {
            let bytes = of.size();
            self.looked_at += bytes;
            bytes
        })
    }

    fn size(&mut self, of: &AttributeValue) -> Option<usize> {
        // Characters have to be counted.
        if let AttributeValue::S(text) = of
            && text.len() >= LARGE
        {
            let looked_at = &mut self.looked_at;
            let count = self.characters.entry(ptr::from_ref(of)).or_insert_with(|| {
                *looked_at += text.len();
                characters(text)
            });
            return Some(*count);
        }
        size(of)
    }
}

impl<'i> Elements<'i> {
    fn of(value: &'i AttributeValue) -> Option<Self> {
        if let AttributeValue::L(list) = value {
            return Some(Self::List(list.iter().collect()));
        }
        SetMembers::of(value).map(Self::Members)
    }

    fn have(&self, element: &AttributeValue) -> bool {
        match self {
            Self::Members(members) => members.has(element),
            Self::List(list) => list.contains(element),
        }
    }
}

/// Whether a question about a value may take long. Sets, lists and maps are not looked through to find that out.
fn is_large(value: &AttributeValue) -> bool {
    match value {
        AttributeValue::S(text) => text.len() >= LARGE,
        AttributeValue::B(bytes) => bytes.len() >= LARGE,
        AttributeValue::Ss(_)
        | AttributeValue::Ns(_)
        | AttributeValue::Bs(_)
        | AttributeValue::L(_)
        | AttributeValue::M(_) => true,
        AttributeValue::N(_) | AttributeValue::Bool(_) | AttributeValue::Null => false,
    }
}

const fn is_text(value: &AttributeValue) -> bool {
    matches!(value, AttributeValue::S(_) | AttributeValue::B(_))
}

/// About how many bytes a comparison looks at. Finding that out takes no longer than the smaller value is large.
fn common_size(left: &AttributeValue, right: &AttributeValue) -> usize {
    use AttributeValue::{B, Bs, L, M, N, Ns, S, Ss};
    let smaller = || left.size().min(right.size());
    match (left, right) {
        (S(_), S(_)) | (N(_), N(_)) | (B(_), B(_)) => smaller(),
        (Ss(_), Ss(_)) | (Ns(_), Ns(_)) | (Bs(_), Bs(_)) if size(left) == size(right) => smaller(),
        (L(left), L(right)) if left.len() == right.len() => {
            left.iter().zip(right).map(|(left, right)| 1 + common_size(left, right)).sum()
        }
        (M(left), M(right)) if left.len() == right.len() => {
            let members = left.iter().zip(right.iter());
            members.map(|((name, left), (_, right))| name.len() + common_size(left, right)).sum()
        }
        _ => 0,
    }
}

/// The order of two values of one type, if it has an order: strings by UTF-8 bytes, binaries by
/// unsigned bytes, numbers by value.
pub(super) fn order(left: &AttributeValue, right: &AttributeValue) -> Option<Ordering> {
    match (left, right) {
        (AttributeValue::S(left), AttributeValue::S(right)) => Some(left.cmp(right)),
        (AttributeValue::N(left), AttributeValue::N(right)) => Some(left.cmp(right)),
        (AttributeValue::B(left), AttributeValue::B(right)) => Some(left.cmp(right)),
        (
            AttributeValue::S(_)
            | AttributeValue::N(_)
            | AttributeValue::B(_)
            | AttributeValue::Bool(_)
            | AttributeValue::Null
            | AttributeValue::Ss(_)
            | AttributeValue::Ns(_)
            | AttributeValue::Bs(_)
            | AttributeValue::L(_)
            | AttributeValue::M(_),
            _,
        ) => None,
    }
}

fn begins_with(value: &AttributeValue, prefix: &AttributeValue) -> bool {
    match (value, prefix) {
        (AttributeValue::S(value), AttributeValue::S(prefix)) => value.starts_with(prefix.as_str()),
        (AttributeValue::B(value), AttributeValue::B(prefix)) => value.starts_with(prefix),
        (
            AttributeValue::S(_)
            | AttributeValue::N(_)
            | AttributeValue::B(_)
            | AttributeValue::Bool(_)
            | AttributeValue::Null
            | AttributeValue::Ss(_)
            | AttributeValue::Ns(_)
            | AttributeValue::Bs(_)
            | AttributeValue::L(_)
            | AttributeValue::M(_),
            _,
        ) => false,
    }
}

/// Text in text, bytes in bytes, a member in a set, anything in a list.
///
/// Text and bytes are searched in linear time, whatever they are: both may come from a client.
fn contains(value: &AttributeValue, element: &AttributeValue) -> bool {
    match (value, element) {
        (AttributeValue::S(text), AttributeValue::S(part)) => {
            is_within(part.as_bytes(), text.as_bytes())
        }
        (AttributeValue::B(bytes), AttributeValue::B(part)) => is_within(part, bytes),
        (AttributeValue::Ss(set), AttributeValue::S(member)) => set.contains(member),
        (AttributeValue::Ns(set), AttributeValue::N(member)) => set.contains(member),
        (AttributeValue::Bs(set), AttributeValue::B(member)) => set.contains(member),
        (AttributeValue::L(list), element) => list.contains(element),
        (
            AttributeValue::S(_)
            | AttributeValue::N(_)
            | AttributeValue::B(_)
            | AttributeValue::Bool(_)
            | AttributeValue::Null
            | AttributeValue::Ss(_)
            | AttributeValue::Ns(_)
            | AttributeValue::Bs(_)
            | AttributeValue::M(_),
            _,
        ) => false,
    }
}

/// Whether the part is found in the whole. The search reads all of the part beforehand, which may be far
/// longer than each of many items.
fn is_within(part: &[u8], whole: &[u8]) -> bool {
    part.len() <= whole.len() && memmem::find(whole, part).is_some()
}

/// What size() is of a value that has one.
fn size(value: &AttributeValue) -> Option<usize> {
    match value {
        AttributeValue::S(text) => Some(characters(text)),
        AttributeValue::B(bytes) => Some(bytes.len()),
        AttributeValue::Ss(set) => Some(set.len()),
        AttributeValue::Ns(set) => Some(set.len()),
        AttributeValue::Bs(set) => Some(set.len()),
        AttributeValue::L(list) => Some(list.len()),
        AttributeValue::M(map) => Some(map.len()),
        AttributeValue::N(_) | AttributeValue::Bool(_) | AttributeValue::Null => None,
    }
}

/// The size of a string was observed to be UTF-16 units.
fn characters(text: &str) -> usize {
    text.encode_utf16().count()
}

fn whole_number(size: usize) -> Number {
    let mut coefficient = size as u128;
    let mut exponent = 0;
    while coefficient != 0 && coefficient.is_multiple_of(10) {
        coefficient /= 10;
        exponent += 1;
    }
    Number::from_parts(false, coefficient, exponent)
        .expect("a coefficient without zeros at its end, of at most 20 digits")
}
