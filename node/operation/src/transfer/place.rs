//! The members that both exports and imports have: the bucket and the token.

use stator_model::transfer::Place;
use stator_policy::is_account;
use stator_protocol::ApiError;

use super::invalid_request;
use crate::constraint::Violations;

/// Characters of a token. The service names no limit; every node keeps tokens in memory.
const TOKEN_CHARS: usize = 1024;

/// A place, as it was read.
#[derive(Default)]
pub(super) struct PlaceMembers {
    pub(super) bucket: Option<String>,
    pub(super) owner: Option<String>,
    pub(super) prefix: Option<String>,
}

impl PlaceMembers {
    /// The place, or a violation is noted. `within` is what the paths of its members begin with.
    pub(super) fn check(
        self,
        violations: &mut Violations,
        within: &str,
        prefix_name: &str,
    ) -> Option<Place> {
        let Self { bucket, owner, prefix } = self;
        let path = format!("{within}s3Bucket");
        let bucket = violations.required(&path, bucket);
        if let Some(bucket) = &bucket {
            if !is_bucket(bucket.as_bytes()) {
                let pattern =
                    r"satisfy regular expression pattern: ^[a-z0-9A-Z]+[\.\-\w]*[a-z0-9A-Z]+$";
                violations.add(bucket, &path, pattern);
            }
            violations.length(&path, bucket, 0, 255);
        }
        if let Some(owner) = owner.as_ref().filter(|owner| !is_account(owner)) {
            let pattern = "satisfy regular expression pattern: [0-9]{12}";
            violations.add(owner, format!("{within}s3BucketOwner"), pattern);
        }
        if let Some(prefix) = &prefix {
            violations.length(format!("{within}{prefix_name}"), prefix, 0, 1024);
        }
        Some(Place { bucket: bucket?, owner, prefix })
    }
}

/// IMPORTANT: the bucket of a folder store is a part of a path. This admits no slash, and no `..`.
fn is_bucket(name: &[u8]) -> bool {
    let [first, between @ .., last] = name else { return false };
    let may_stand = |byte: &u8| byte.is_ascii_alphanumeric() || b"._-".contains(byte);
    first.is_ascii_alphanumeric() && last.is_ascii_alphanumeric() && between.iter().all(may_stand)
}

pub(super) fn check_token(violations: &mut Violations, token: Option<&str>) {
    let Some(token) = token else { return };
    if token.is_empty() || token.contains('$') {
        violations.add(token, "clientToken", r"satisfy regular expression pattern: ^[^\$]+$");
    }
    violations.length("clientToken", token, 0, TOKEN_CHARS);
}

/// Whether the folders of a prefix are names that every kind of store takes.
pub(super) fn check_folders(member: &str, folders: &str) -> Result<(), ApiError> {
    let is_name = |part: &str| !matches!(part, "" | "." | "..") && !part.contains(char::is_control);
    if folders.is_empty() || folders.split('/').all(is_name) {
        return Ok(());
    }
    Err(invalid_request(format!(
        "{member} cannot begin with a slash, or have //, a control character, or a folder named . or .."
    )))
}
