//! A hash of an item by which two copies of it are compared. It is never stored.

use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::{ItemView, Number, ValueVisitor};

/// Items that are [the same](crate::is_same_item) have the same one: the order of a set does not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fingerprint(pub u64);

impl Fingerprint {
    /// That of an item.
    pub fn of(item: &dyn ItemView) -> Self {
        let mut hasher = Hasher::default();
        item.visit(&mut hasher);
        Self(hasher.hash)
    }
}

#[derive(Default)]
struct Hasher {
    hash: u64,
    /// The sum of the hashes of the open set's members.
    members: u64,
}

impl Hasher {
    fn add(&mut self, kind: u8, bytes: &[u8]) {
        self.hash = xxh3_64_with_seed(bytes, xxh3_64_with_seed(&[kind], self.hash));
    }

    fn add_member(&mut self, bytes: &[u8]) {
        self.members = self.members.wrapping_add(xxh3_64_with_seed(bytes, 0));
    }
}

fn number_bytes(number: &Number) -> Vec<u8> {
    let (is_negative, coefficient, exponent) = number.parts();
    [&[u8::from(is_negative)][..], &coefficient.to_be_bytes(), &exponent.to_be_bytes()].concat()
}

impl ValueVisitor for Hasher {
    fn name(&mut self, name: &str) {
        self.add(0, name.as_bytes());
    }
    fn string(&mut self, text: &str) {
        self.add(1, text.as_bytes());
    }
    fn number(&mut self, number: &Number) {
        self.add(2, &number_bytes(number));
    }
    fn binary(&mut self, bytes: &[u8]) {
        self.add(3, bytes);
    }
    fn boolean(&mut self, flag: bool) {
        self.add(4, &[u8::from(flag)]);
    }
    fn null(&mut self) {
        self.add(5, &[]);
    }
    fn begin_string_set(&mut self) {
        self.add(6, &[]);
    }
    fn begin_number_set(&mut self) {
        self.add(7, &[]);
    }
    fn begin_binary_set(&mut self) {
        self.add(8, &[]);
    }
    fn element_string(&mut self, text: &str) {
        self.add_member(text.as_bytes());
    }
    fn element_number(&mut self, number: &Number) {
        self.add_member(&number_bytes(number));
    }
    fn element_binary(&mut self, bytes: &[u8]) {
        self.add_member(bytes);
    }
    fn begin_list(&mut self) {
        self.add(9, &[]);
    }
    fn begin_map(&mut self) {
        self.add(10, &[]);
    }
    fn end(&mut self) {
        let members = std::mem::take(&mut self.members);
        self.add(11, &members.to_be_bytes());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::AttributeValue::{B, Bool, Bs, L, M, N, Ns, Null, S, Ss};
    use crate::{AttributeValue, Item, is_same_item};

    #[test]
    fn items_have_the_same_fingerprint_only_if_they_are_the_same() {
        let item = |value: AttributeValue| Item::from_pairs(vec![("v".to_owned(), value)]).unwrap();
        let texts = |texts: &[&str]| Ss(texts.iter().map(|it| (*it).to_owned()).collect());
        let number = |text: &str| text.parse::<Number>().unwrap();
        let items = [
            S("a".to_owned()),
            B(b"a".to_vec().into()),
            Bs(vec![b"a".to_vec().into()]),
            N(number("1")),
            N(number("-1")),
            N(number("10")),
            Ns(vec![number("1"), number("2")]),
            Ns(vec![number("2"), number("1")]),
            texts(&["a"]),
            texts(&["a", "b"]),
            texts(&["b", "a"]),
            texts(&["ab"]),
            L(vec![texts(&["a"]), texts(&["b"])]),
            L(vec![texts(&["b"]), texts(&["a"])]),
            L(vec![L(vec![]), Null]),
            L(vec![L(vec![Null])]),
            M(item(texts(&["a", "b"]))),
            M(item(texts(&["b", "a"]))),
            Bool(true),
            Bool(false),
        ]
        .map(item);
        for (one, other) in items.iter().flat_map(|one| items.iter().map(move |it| (one, it))) {
            let are_equal = Fingerprint::of(one) == Fingerprint::of(other);
            assert_eq!(are_equal, is_same_item(one, other), "{one:?} {other:?}");
        }
    }
}
