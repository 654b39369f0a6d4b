//! Random questions. The request is drawn first and the policies are drawn around it, so that
//! statements often apply or miss narrowly.

mod choice;
mod policy;
#[cfg(test)]
mod tests;
mod vocabulary;

use std::collections::BTreeMap;

use fastrand::Rng;

use self::choice::{percent, pick};
use self::policy::{Author, Key};
use self::vocabulary::{ACTIONS, CALLERS, RESOURCES, SUBJECTS, VARIABLES};
use crate::Question;
use crate::principal::role_of;

/// A request with valid policies.
pub fn draw(random: &mut Rng) -> Question {
    let resources = pick(random, RESOURCES);
    let keys: Vec<_> = (0..random.usize(1..=3))
        .map(|_| {
            let subject = pick(random, SUBJECTS);
            Key { name: pick(random, subject.keys), subject }
        })
        .collect();
    let request = Question {
        principal: pick(random, CALLERS).to_owned(),
        identity: None,
        session: None,
        resource_policy: None,
        action: pick(random, ACTIONS).to_owned(),
        resource: pick(random, resources.given).to_owned(),
        context: context(random, &keys),
    };

    let author = Author { request: &request, resources: resources.listed, keys: &keys };
    let is_role = role_of(&request.principal).is_some();
    let identity = percent(random, 85).then(|| author.policy(random, false));
    let session = (is_role && percent(random, 50)).then(|| author.policy(random, false));
    let resource_policy = percent(random, 50).then(|| author.policy(random, true));
    Question { identity, session, resource_policy, ..request }
}

fn context(random: &mut Rng, keys: &[Key]) -> BTreeMap<String, Vec<String>> {
    let tested = keys.iter().map(|key| (key.name, key.subject.words.given));
    let mut context = BTreeMap::new();
    for (key, words) in VARIABLES.iter().copied().chain(tested) {
        let count = pick(random, &[0, 0, 1, 1, 1, 1, 1, 1, 2, 3]);
        // Both ways for a key to be absent.
        if count > 0 || percent(random, 30) {
            let values = (0..count).map(|_| pick(random, words).to_owned()).collect();
            context.insert(key.to_owned(), values);
        }
    }
    context
}
