//! The record of an access key. Version 1 has only the secret, and is written where that is all.

use bytes::Bytes;
use stator_model::UnixMillis;
use stator_policy::{Kind, Policy};

use super::{open, parse, seal};
use crate::{
    AccessKey, AccessKeyId, Assumers, Error, FeatureLevel, Grant, RecordKind, Secret, Trust,
};

const KIND: RecordKind = RecordKind::AccessKey;
const PLAIN: u8 = 1;
/// A version of its own: a program that knows no policies must not take the key for one that may do everything.
const WITH_GRANT: u8 = 2;
/// Its policy is a legacy one only if it says so, and it may have assumers.
const WITH_ASSUMERS: u8 = 3;

#[derive(Clone, PartialEq, prost::Message)]
struct Key {
    /// As it is: to verify a signature takes the same secret as to make it.
    #[prost(string, tag = "1")]
    secret: String,
    #[prost(string, optional, tag = "2")]
    name: Option<String>,
    #[prost(string, optional, tag = "3")]
    policy: Option<String>,
    #[prost(btree_map = "string, string", tag = "4")]
    tags: std::collections::BTreeMap<String, String>,
    /// Unix milliseconds.
    #[prost(uint64, optional, tag = "5")]
    expires: Option<u64>,
    #[prost(message, optional, tag = "6")]
    trust: Option<Provider>,
    #[prost(bool, tag = "7")]
    is_legacy: bool,
    #[prost(message, optional, tag = "8")]
    assumers: Option<AssumersRecord>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct AssumersRecord {
    #[prost(string, repeated, tag = "1")]
    names: Vec<String>,
    #[prost(string, repeated, tag = "2")]
    session_tags: Vec<String>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Provider {
    #[prost(string, tag = "1")]
    issuer: String,
    #[prost(string, tag = "2")]
    audience: String,
    #[prost(string, repeated, tag = "3")]
    subjects: Vec<String>,
    #[prost(string, tag = "4")]
    keys: String,
}

pub(crate) fn encode(key: &AccessKey) -> Bytes {
    let Grant { name, policy, is_legacy, tags, expires, trust, assumers } = key.grant.clone();
    let version = match key.grant.level() {
        FeatureLevel::ACCESS_KEYS => PLAIN,
        FeatureLevel::POLICIES => WITH_GRANT,
        _ => WITH_ASSUMERS,
    };
    let message = Key {
        secret: key.secret.reveal().to_owned(),
        name,
        policy: policy.map(|policy| policy.text().to_owned()),
        tags: tags.iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect(),
        expires: expires.map(|moment| moment.0),
        trust: trust.map(|Trust { issuer, audience, subjects, keys }| Provider {
            issuer,
            audience,
            subjects,
            keys,
        }),
        is_legacy: is_legacy && version == WITH_ASSUMERS,
        assumers: assumers
            .map(|Assumers { names, session_tags }| AssumersRecord { names, session_tags }),
    };
    seal(version, &message)
}

pub(crate) fn decode(id: AccessKeyId, value: &[u8]) -> Result<AccessKey, Error> {
    let (version, message): (u8, Key) = match open(KIND, value)? {
        (version @ (PLAIN | WITH_GRANT | WITH_ASSUMERS), message) => {
            (version, parse(KIND, message)?)
        }
        (version, _) => return Err(Error::UnknownVersion { record: KIND, version }),
    };
    let invalid = |field| Error::Field { record: KIND, field };
    let policy = message.policy.map(|text| Policy::stored(&text, Kind::Identity));
    let grant = Grant {
        name: message.name,
        is_legacy: policy.is_some() && (message.is_legacy || version < WITH_ASSUMERS),
        policy: policy.transpose().map_err(|_| invalid("policy"))?,
        tags: message.tags.into_iter().collect(),
        expires: message.expires.map(UnixMillis),
        trust: message.trust.map(|Provider { issuer, audience, subjects, keys }| Trust {
            issuer,
            audience,
            subjects,
            keys,
        }),
        assumers: message
            .assumers
            .map(|AssumersRecord { names, session_tags }| Assumers { names, session_tags }),
    };
    Ok(AccessKey { id, secret: Secret::new(message.secret).map_err(|_| invalid("secret"))?, grant })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_are_golden() {
        let id = AccessKeyId::new("shop-application").unwrap();
        let key = AccessKey::new(id.clone(), Secret::new("sixteen-letters!").unwrap());
        let golden = b"\x01\x0a\x10sixteen-letters!";
        assert_eq!(encode(&key), golden.as_slice());
        assert_eq!(decode(id, golden), Ok(key));
    }

    #[test]
    fn the_bytes_of_a_role_are_golden() {
        let id = AccessKeyId::new("shop-application").unwrap();
        let text = r#"{"Statement":[{"Effect":"Allow","Action":"*","Resource":"*"}]}"#;
        let (issuer, audience, keys) = ("i".to_owned(), "a".to_owned(), "{}".to_owned());
        let grant = Grant {
            name: Some("shop".to_owned()),
            policy: Some(Policy::parse(text, Kind::Identity).unwrap()),
            tags: [("k".to_owned(), "v".to_owned())].into_iter().collect(),
            expires: Some(UnixMillis(7)),
            trust: Some(Trust { issuer, audience, subjects: vec!["s".to_owned()], keys }),
            is_legacy: true,
            assumers: None,
        };
        let mut key =
            AccessKey { id: id.clone(), secret: Secret::new("sixteen-letters!").unwrap(), grant };
        let golden = [
            b"\x02\x0a\x10sixteen-letters!\x12\x04shop\x1a\x3e",
            text.as_bytes(),
            b"\x22\x06\x0a\x01k\x12\x01v\x28\x07\x32\x0d\x0a\x01i\x12\x01a\x1a\x01s\x22\x02{}",
        ];
        assert_eq!(encode(&key), golden.concat());
        assert_eq!(decode(id.clone(), &golden.concat()).as_ref(), Ok(&key));

        let assumers = Assumers { names: vec!["n".to_owned()], session_tags: vec!["t".to_owned()] };
        for (is_legacy, assumers, more) in
            [(false, None, &b""[..]), (true, Some(assumers), b"\x38\x01\x42\x06\x0a\x01n\x12\x01t")]
        {
            (key.grant.is_legacy, key.grant.assumers) = (is_legacy, assumers);
            let golden = [b"\x03", &golden.concat()[1..], more].concat();
            assert_eq!(encode(&key), golden);
            assert_eq!(decode(id.clone(), &golden).as_ref(), Ok(&key));
        }
    }

    #[test]
    fn what_cannot_be_is_refused() {
        let check = |bytes: &[u8], expected| {
            let id = AccessKeyId::new("shop-application").unwrap();
            assert_eq!(decode(id, bytes), Err(expected), "{bytes:?}");
        };
        check(b"", Error::Empty { record: KIND });
        check(b"\x04", Error::UnknownVersion { record: KIND, version: 4 });
        check(b"\x01", Error::Field { record: KIND, field: "secret" });
        check(b"\x01\x0a\x05short", Error::Field { record: KIND, field: "secret" });
    }
}
