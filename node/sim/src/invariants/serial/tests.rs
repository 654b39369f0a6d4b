use super::*;

/// All through the history.
const LONG: (Moment, Moment) = (0, 1_000);

#[derive(Default)]
struct Story {
    calls: Vec<Call<Operation<char>>>,
    versions: Versions<char>,
}

impl Story {
    /// An operation that finds the first, and leaves the second.
    fn add(mut self, at: (Moment, Moment), found: &[(char, Last)], left: &[(char, Last)]) -> Self {
        for (key, last) in left {
            self.versions.entry(*key).or_default().push((self.calls.len(), *last));
        }
        let operation = Operation { number: None, found: found.to_vec() };
        self.calls.push(Call { called: at.0, returned: Some(at.1), operation });
        self
    }

    fn write(self, at: (Moment, Moment), left: &[(char, Last)]) -> Self {
        self.add(at, &[], left)
    }

    fn read(self, at: (Moment, Moment), found: &[(char, Last)]) -> Self {
        self.add(at, found, &[])
    }

    fn holds(&self) -> bool {
        hold(&self.calls, &self.versions).is_ok()
    }
}

fn both_written() -> Story {
    Story::default().write(LONG, &[('x', Some(1)), ('y', Some(1))])
}

#[test]
fn a_read_has_all_of_a_transaction_or_nothing() {
    assert!(both_written().read(LONG, &[('x', Some(1)), ('y', Some(1))]).holds());
    assert!(both_written().read(LONG, &[('x', None), ('y', None), ('z', None)]).holds());
    assert!(!both_written().read(LONG, &[('x', Some(1)), ('y', None)]).holds());
}

#[test]
fn what_was_never_committed_is_not_read() {
    assert!(!both_written().read(LONG, &[('x', Some(2))]).holds());
    assert!(!both_written().read(LONG, &[('z', Some(1))]).holds());
}

#[test]
fn two_transactions_have_one_order_in_all_lists() {
    let mut story = both_written().write(LONG, &[('x', Some(2)), ('y', Some(2))]);
    assert!(story.holds());
    story.versions.get_mut(&'y').unwrap().reverse();
    assert!(!story.holds());
}

#[test]
fn two_transactions_do_not_each_miss_the_other() {
    let first = || Story::default().add(LONG, &[('x', None)], &[('y', Some(1))]);
    assert!(first().add(LONG, &[('y', Some(1))], &[('x', Some(2))]).holds());
    assert!(!first().add(LONG, &[('y', None)], &[('x', Some(2))]).holds());
}

#[test]
fn two_transactions_do_not_each_see_the_other() {
    let first = Story::default().add(LONG, &[('x', Some(2))], &[('y', Some(1))]);
    assert!(!first.add(LONG, &[('y', Some(1))], &[('x', Some(2))]).holds());
}

#[test]
fn two_reads_see_two_writes_in_one_order() {
    let story = Story::default().write(LONG, &[('x', Some(1))]).write(LONG, &[('y', Some(2))]);
    let story = story.read(LONG, &[('x', Some(1)), ('y', None)]);
    assert!(story.holds());
    assert!(!story.read(LONG, &[('x', None), ('y', Some(2))]).holds());
}

#[test]
fn a_read_is_neither_stale_nor_ahead() {
    let written = || Story::default().write((10, 20), &[('x', Some(1))]);
    assert!(written().read((19, 30), &[('x', None)]).holds());
    assert!(!written().read((21, 30), &[('x', None)]).holds());
    assert!(written().read((1, 11), &[('x', Some(1))]).holds());
    assert!(!written().read((1, 9), &[('x', Some(1))]).holds());
}

#[test]
fn what_one_read_saw_a_later_one_of_another_list_sees() {
    let seen = || both_written().read((10, 20), &[('x', Some(1))]).read((21, 22), &[]);
    assert!(seen().read((15, 40), &[('y', None)]).holds());
    assert!(!seen().read((30, 40), &[('y', None)]).holds());
}

#[test]
fn writes_keep_the_order_of_time() {
    let story = Story::default().write((30, 40), &[('x', Some(1))]);
    assert!(!story.write((10, 20), &[('x', Some(2))]).holds());
}

#[test]
fn an_item_that_came_and_went_was_there_in_between() {
    let story = || both_written().write(LONG, &[('x', None), ('y', Some(2))]);
    assert!(story().read(LONG, &[('x', None), ('y', None)]).holds());
    assert!(story().read(LONG, &[('x', None), ('y', Some(2))]).holds());
    assert!(!story().read(LONG, &[('x', None), ('y', Some(1))]).holds());
}

#[test]
fn a_long_history_is_checked_whole() {
    let add = |story: Story, n: u64| {
        let left = [('x', Some(n)), ('y', Some(n))];
        story.write((4 * n, 4 * n + 1), &left).read((4 * n + 2, 4 * n + 3), &left)
    };
    let story = (0..20_000).fold(Story::default(), add);
    assert!(story.holds());
    assert!(!story.read((0, 100_000), &[('x', Some(19_998)), ('y', Some(19_999))]).holds());
}
