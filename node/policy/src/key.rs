//! The condition keys that this server has values for.

use std::borrow::Cow;

use crate::{DEFAULT_ACCOUNT, Malformed};

/// A condition key. docs/guides/permissions.md says what each means.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "their names are those of AWS")]
pub enum Key {
    /// The values of this attribute of the partition key, from 0. `dynamodb:LeadingKeys` is the first.
    PartitionKey(usize),
    Attributes,
    Select,
    ReturnValues,
    ReturnConsumedCapacity,
    EnclosingOperation,
    FullTableScan,
    /// `stator:SearchHashValues`, which AWS does not have.
    SearchHash,
    CurrentTime,
    EpochTime,
    SecureTransport,
    SourceIp,
    UserAgent,
    RequestedRegion,
    PrincipalArn,
    PrincipalAccount,
    PrincipalType,
    PrincipalIsAwsService,
    ViaAwsService,
    ResourceAccount,
    TokenIssueTime,
    UserName,
    UserId,
    TagKeys,
    /// `application-autoscaling:service-namespace`.
    ScaledService,
    /// The subject of a web identity from this provider, which is in lower case.
    Subject(String),
    /// The keys of tags are in lower case here.
    PrincipalTag(String),
    ResourceTag(String),
    RequestTag(String),
}

/// What is known of a request.
pub trait Context {
    /// The values of a key; none if it is absent.
    fn values(&self, key: &Key) -> Vec<Cow<'_, str>>;

    /// The account of the cluster.
    fn account(&self) -> &str {
        DEFAULT_ACCOUNT
    }
}

impl Key {
    /// The key of this name, in any case.
    ///
    /// # Errors
    /// If this server has no such key. A condition on it would never hold, or always.
    pub fn named(name: &str) -> Result<Self, Malformed> {
        let lower = name.to_lowercase();
        let parts = lower.split_once('/').map_or((&*lower, None), |(head, tag)| (head, Some(tag)));
        Ok(match parts {
            ("dynamodb:leadingkeys" | "dynamodb:firstpartitionkeyvalues", None) => {
                Self::PartitionKey(0)
            }
            ("dynamodb:secondpartitionkeyvalues", None) => Self::PartitionKey(1),
            ("dynamodb:thirdpartitionkeyvalues", None) => Self::PartitionKey(2),
            ("dynamodb:fourthpartitionkeyvalues", None) => Self::PartitionKey(3),
            ("dynamodb:attributes", None) => Self::Attributes,
            ("dynamodb:select", None) => Self::Select,
            ("dynamodb:returnvalues", None) => Self::ReturnValues,
            ("dynamodb:returnconsumedcapacity", None) => Self::ReturnConsumedCapacity,
            ("dynamodb:enclosingoperation", None) => Self::EnclosingOperation,
            ("dynamodb:fulltablescan", None) => Self::FullTableScan,
            ("stator:searchhashvalues", None) => Self::SearchHash,
            ("aws:currenttime", None) => Self::CurrentTime,
            ("aws:epochtime", None) => Self::EpochTime,
            ("aws:securetransport", None) => Self::SecureTransport,
            ("aws:sourceip", None) => Self::SourceIp,
            ("aws:useragent", None) => Self::UserAgent,
            ("aws:requestedregion", None) => Self::RequestedRegion,
            ("aws:principalarn", None) => Self::PrincipalArn,
            ("aws:principalaccount", None) => Self::PrincipalAccount,
            ("aws:principaltype", None) => Self::PrincipalType,
            ("aws:principalisawsservice", None) => Self::PrincipalIsAwsService,
            ("aws:viaawsservice", None) => Self::ViaAwsService,
            ("aws:resourceaccount", None) => Self::ResourceAccount,
            ("aws:tokenissuetime", None) => Self::TokenIssueTime,
            ("aws:username", None) => Self::UserName,
            ("aws:userid", None) => Self::UserId,
            ("aws:tagkeys", None) => Self::TagKeys,
            ("application-autoscaling:service-namespace", None) => Self::ScaledService,
            ("aws:principaltag", Some(tag)) if !tag.is_empty() => {
                Self::PrincipalTag(tag.to_owned())
            }
            ("aws:resourcetag", Some(tag)) if !tag.is_empty() => Self::ResourceTag(tag.to_owned()),
            ("aws:requesttag", Some(tag)) if !tag.is_empty() => Self::RequestTag(tag.to_owned()),
            _ if let Some(provider) = provider(&lower) => Self::subject_of(provider),
            _ => {
                return Err(Malformed(format!(
                    "the condition key {name:?} is not supported by this server"
                )));
            }
        })
    }

    /// The key for the subjects of this issuer.
    pub fn subject_of(issuer: &str) -> Self {
        let provider = issuer.split_once("://").map_or(issuer, |(_, rest)| rest);
        Self::Subject(provider.trim_end_matches('/').to_lowercase())
    }

    /// Whether its values are an account, or ARNs in one.
    pub(crate) const fn names_account(&self) -> bool {
        matches!(self, Self::PrincipalArn | Self::PrincipalAccount | Self::ResourceAccount)
    }
}

/// The provider whose subject a key names ("Available keys for AWS OIDC federation", IAM user guide).
fn provider(key: &str) -> Option<&str> {
    match key.rsplit_once(':')? {
        ("" | "aws" | "dynamodb" | "saml" | "sts", _) => None,
        (provider, "sub")
        | (provider @ "www.amazon.com", "user_id")
        | (provider @ "graph.facebook.com", "id") => Some(provider),
        _ => None,
    }
}
