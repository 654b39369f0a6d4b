//! Transactions, through the AWS SDK. The rules of requests are in the sessions of `node/operation`.

mod interplay;
mod limits;
