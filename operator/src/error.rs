//! Why an object cannot be reconciled now. It is tried again.

use std::fmt;

use stator_admin::api::Reason as Refusal;
use stator_admin_client::Error as RequestError;

use crate::authority;
use crate::kinds::{Reason, Verdict};
use crate::objects::ADMIN_PORT;

/// See the module.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    /// A request to the API server failed.
    #[error("{}", of_kubernetes(.0))]
    Kubernetes(#[from] kube::Error),
    /// A request to the nodes failed.
    #[error("{}", of_cluster(.0))]
    Cluster(#[from] RequestError),
    /// There are no certificates.
    #[error("{}", of_authority(.0))]
    Authority(#[from] authority::Error),
    /// An object of the operator has content that it did not write.
    #[error("{what} cannot be read: restore it, or delete it if the cluster's data may go")]
    Unreadable {
        /// The object.
        what: String,
    },
    /// The system gives no random numbers.
    #[error("the operator's host gives no random numbers: move the operator to another host")]
    Random(#[from] getrandom::Error),
    /// A deleted object stays for now, or a status was about an older version of its object. That is not logged.
    #[error("the object stays")]
    Stays,
}

impl Error {
    /// The verdict about an object that cannot be reconciled.
    pub(crate) fn verdict(&self) -> Verdict {
        // The logs have the cause.
        Verdict::reconciling(Reason::Failing, format!("{self}; the operator tries again"))
    }

    /// Whether a request was refused that may succeed later, when things are different.
    pub(crate) fn is_refusal(&self) -> bool {
        match self {
            // Gone, changed, or refused by a budget of disruptions.
            Self::Kubernetes(kube::Error::Api(status)) => {
                matches!(status.code, 404 | 409 | 429)
                    // This refusal has no code of its own.
                    || status.message.contains("more than one PodDisruptionBudget")
            }
            Self::Cluster(RequestError::Refused(_)) => true,
            Self::Kubernetes(_)
            | Self::Cluster(_)
            | Self::Authority(_)
            | Self::Unreadable { .. }
            | Self::Random(_)
            | Self::Stays => false,
        }
    }

    /// For metrics.
    pub(crate) const fn kind(&self) -> &'static str {
        match self {
            Self::Kubernetes(_) => "kubernetes",
            Self::Cluster(_) => "cluster",
            Self::Authority(_) => "authority",
            Self::Unreadable { .. } => "unreadable",
            Self::Random(_) => "random",
            Self::Stays => "waiting",
        }
    }
}

/// What a failed request to the nodes means for an object.
pub(crate) fn failed(error: RequestError) -> Result<Verdict, Error> {
    match error {
        RequestError::Refused(failure) => {
            let (reason, message) = (failure.reason, failure.message);
            Ok(if reason == Refusal::UnderWay {
                Verdict::reconciling(Reason::TableBusy, message)
            } else if matches!(reason, Refusal::Unavailable | Refusal::Unknown) {
                Verdict::reconciling(Reason::WaitingForNodes, message)
            } else if reason == Refusal::StoreUnavailable {
                Verdict::reconciling(Reason::WaitingForObjectStore, message)
            } else if reason == Refusal::ArchiveFound {
                let text = format!(
                    "{message}; or bring all tables back at one instant by a ClusterRestore"
                );
                Verdict::stalled(Reason::ArchiveFound, text)
            } else if reason == Refusal::Unrestorable {
                Verdict::stalled(Reason::Unrestorable, message)
            } else {
                Verdict::stalled(Reason::Refused, message)
            })
        }
        // The text does not name the node that was tried last: it would change each time.
        RequestError::NoNode
        | RequestError::Unreachable { .. }
        | RequestError::Untrusted { .. } => {
            Ok(Verdict::reconciling(Reason::WaitingForNodes, "no node answers: see the NodePool"))
        }
        RequestError::Unexpected { .. } => Err(error.into()),
    }
}

/// What the API server answered, with a remedy.
fn of_kubernetes(error: &kube::Error) -> String {
    let kube::Error::Api(status) = error else {
        return "the API server does not answer the operator: look at both if that lasts"
            .to_owned();
    };
    let why = &status.message;
    let causes = status.details.iter().flat_map(|it| &it.causes);
    if causes.into_iter().any(|it| it.reason == "NamespaceTerminating") {
        return "the namespace is being deleted, and Kubernetes makes nothing new in it".to_owned();
    }
    if status.code == 403 && why.contains(" cannot ") {
        return format!(
            "the operator lacks a right that its chart gives it: upgrade the chart ({why})"
        );
    }
    format!("the API server refuses what a cluster needs: change what is in the way ({why})")
}

/// The same for the nodes. The text does not name the node that was tried last, nor how its connection ended: it would change each time.
fn of_cluster(error: &RequestError) -> String {
    match error {
        RequestError::Refused(failure) => failure.message.clone(),
        RequestError::Unexpected { node, .. } => {
            let node = node.rsplit_once(':').map_or(&**node, |(host, _port)| host);
            format!(
                "{node} does not answer as a node does: keep service meshes and proxies off its port {ADMIN_PORT}"
            )
        }
        RequestError::NoNode
        | RequestError::Unreachable { .. }
        | RequestError::Untrusted { .. } => {
            format!("no node answers the operator: let it through to their port {ADMIN_PORT}")
        }
    }
}

/// Whether no node was reached. The conditions of the pool report that already.
pub(crate) const fn is_silence(error: &RequestError) -> bool {
    matches!(
        error,
        RequestError::NoNode | RequestError::Unreachable { .. } | RequestError::Untrusted { .. }
    )
}

fn of_authority(error: &authority::Error) -> &'static str {
    match error {
        authority::Error::Make(_) => {
            "no certificate can be made: restore the Secret stator-ca if it was changed"
        }
        authority::Error::Read(_) | authority::Error::Use(_) => {
            "the certificates of the cluster cannot be used: restore the Secret stator-ca"
        }
    }
}

/// An error with what caused it, on one line, for logs.
pub(crate) struct Chain<'a>(pub(crate) &'a (dyn std::error::Error + 'static));

impl fmt::Display for Chain<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)?;
        let mut cause = self.0.source();
        while let Some(error) = cause {
            // The text has the message of the API server already.
            if let Some(kube::Error::Api(_)) = error.downcast_ref() {
                break;
            }
            write!(f, " ({error})")?;
            cause = error.source();
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use kube::core::Status;

    use super::*;

    /// The texts for a message of the API server: in a condition, and in the logs.
    fn texts(code: u16, message: &str) -> [String; 2] {
        let status = Status { code, ..Status::failure(message, "Reason") };
        let error = Error::from(kube::Error::Api(Box::new(status)));
        [error.verdict().message, Chain(&error).to_string()]
    }

    #[test]
    fn the_message_of_the_api_server_stands_once_in_a_text_with_a_remedy() {
        let quota = "services \"dynamodb\" is forbidden: exceeded quota: small";
        let right = "services is forbidden: User \"it\" cannot list resource \"services\"";
        for (message, remedy) in
            [(quota, "change what is in the way"), (right, "upgrade the chart")]
        {
            for text in texts(403, message) {
                assert_eq!(text.matches(message).count(), 1, "{text}");
                assert!(text.contains(remedy) && !text.contains("Status"), "{text}");
            }
        }
    }

    #[test]
    fn a_namespace_that_is_being_deleted_is_no_fault_of_the_cluster() {
        let status: Status = serde_json::from_value(serde_json::json!({
            "status": "Failure",
            "code": 403,
            "message": "services is forbidden",
            "reason": "Forbidden",
            "details": {"causes": [{"reason": "NamespaceTerminating"}]},
        }))
        .unwrap();
        let error = Error::from(kube::Error::Api(Box::new(status)));
        let text = error.to_string();
        assert!(text.contains("being deleted") && !text.contains("change"), "{text}");
    }
}
