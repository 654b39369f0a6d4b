//! Small random choices.

use fastrand::Rng;
use serde_json::Value;

pub(super) fn percent(random: &mut Rng, chance: u8) -> bool {
    random.u8(..100) < chance
}

pub(super) fn pick<T: Copy>(random: &mut Rng, choices: &[T]) -> T {
    *random.choice(choices).expect("something to choose from")
}

/// One value by itself, or a list of up to three.
pub(super) fn one_or_list(random: &mut Rng, mut value: impl FnMut(&mut Rng) -> Value) -> Value {
    if percent(random, 50) {
        return value(random);
    }
    (0..pick(random, &[1, 2, 2, 3])).map(|_| value(random)).collect()
}

pub(super) fn in_any_case(random: &mut Rng, text: &str) -> String {
    match random.u8(..8) {
        0 => text.to_lowercase(),
        1 => text.to_uppercase(),
        _ => text.to_owned(),
    }
}

/// A pattern that matches `text` or nearly does. The text up to the first colon is kept, so an
/// action or an ARN stays one.
pub(super) fn blur(random: &mut Rng, text: &str) -> String {
    // An edit could break a variable.
    if text.contains('$') {
        return text.to_owned();
    }
    let (kept, rest) = text.split_at(text.find(':').map_or(0, |colon| colon + 1));
    let mut rest: Vec<char> = rest.chars().collect();
    for _ in 0..random.usize(1..=3) {
        let start = random.usize(..=rest.len());
        let (length, wildcard) = match random.u8(..10) {
            0..3 => (random.usize(..4), '*'),
            3..5 => (random.usize(..=rest.len()), '*'),
            5..9 => (1, '?'),
            _ => (pick(random, &[0, 2]), '?'),
        };
        rest.splice(start..rest.len().min(start + length), [wildcard]);
    }
    kept.chars().chain(rest).collect()
}
