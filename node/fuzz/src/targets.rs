//! One function for each target, and what it needs.

pub(crate) mod costs;
pub(crate) mod credentials;
pub(crate) mod expressions;
pub(crate) mod heads;
pub(crate) mod imports;
pub(crate) mod log;
pub(crate) mod manifests;
pub(crate) mod policies;
pub(crate) mod records;
pub(crate) mod regions;
pub(crate) mod requests;
pub(crate) mod sidecar;
pub(crate) mod statements;
pub(crate) mod values;
