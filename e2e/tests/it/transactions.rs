//! Transactions, through the AWS SDK. The rules of requests are in the sessions of `node/operation`.

mod failures;
mod interplay;
mod limits;
mod lists;
mod money;
mod tries;
