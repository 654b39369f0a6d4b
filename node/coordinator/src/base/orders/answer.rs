//! The answer of the node that was to carry an operator's order out, also as that node sends it.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use stator_admin::api::Failure;

/// What has become of an order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Answer {
    /// It is done: the catalog says so from this index on.
    Decided(u64),
    /// It is not done, and why.
    Refused(Failure),
    /// Another node leads, if any: nothing was done.
    NotLeader(Option<u64>),
    /// Perhaps it is done.
    Unknown,
}

impl Answer {
    /// The bytes that are sent.
    pub fn encode(&self) -> Bytes {
        // Has no map, and so nothing that JSON cannot say. If it were empty: an answer that is not understood.
        serde_json::to_vec(self).unwrap_or_default().into()
    }

    /// What another node sent.
    ///
    /// # Errors
    /// If it makes no sense.
    pub fn decode(bytes: &[u8]) -> Result<Self, serde_json::Error> {
        serde_json::from_slice(bytes)
    }
}

#[cfg(test)]
mod tests {
    use stator_admin::api::Reason;

    use super::*;

    #[test]
    fn other_versions_read_these_texts() {
        let failure = Failure::new(Reason::Votes, "x");
        for (answer, text) in [
            (Answer::Decided(7), r#"{"decided":7}"#),
            (Answer::Refused(failure), r#"{"refused":{"reason":"Votes","message":"x"}}"#),
            (Answer::NotLeader(Some(3)), r#"{"notLeader":3}"#),
            (Answer::NotLeader(None), r#"{"notLeader":null}"#),
            (Answer::Unknown, r#""unknown""#),
        ] {
            assert_eq!(answer.encode(), text);
            assert_eq!(Answer::decode(text.as_bytes()).expect("is read"), answer);
        }
        assert!(Answer::decode(b"").is_err());
    }
}
