//! The account of a cluster. The default one stays a second name of any other, so that ARNs from before it was set still match.

/// The account of a cluster that has no other.
pub const DEFAULT_ACCOUNT: &str = "000000000000";

/// Whether this is the id of an account.
pub fn is_account(text: &str) -> bool {
    text.len() == DEFAULT_ACCOUNT.len() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// The second name of `account`, or of an ARN in it; `None` if `text` is neither, or has no second name.
pub fn in_default_account(text: &str, account: &str) -> Option<String> {
    if account == DEFAULT_ACCOUNT {
        return None;
    }
    match text.splitn(6, ':').collect::<Vec<_>>()[..] {
        [only] if only == account => Some(DEFAULT_ACCOUNT.to_owned()),
        [arn, partition, service, region, own, rest] if own == account => {
            Some([arn, partition, service, region, DEFAULT_ACCOUNT, rest].join(":"))
        }
        _ => None,
    }
}
