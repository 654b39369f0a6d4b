//! Requests that clients sign for another region: that region answers them, if it accepts the clients of this one.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use stator_access::{Caller, Origin};
use stator_coordinator::DEADLINE;
use stator_model::{LogIndex, RemoteCluster};
use stator_operation::Request;
use stator_operation::wire::{ControlAnswer, ControlRequest};
use stator_protocol::ApiError;

use super::Node;
use crate::edge::{Sent, Service as _};
use crate::permit::Permit;
use crate::regions::{Dialler, Kind};
use crate::{clock, random};

/// How much longer than a request another region may take: the way there and back.
const WAY: Duration = Duration::from_secs(5);

impl Node {
    /// Sets how other clusters are dialled. Only the first call has an effect.
    pub(crate) fn dial_with(&self, dialler: Dialler) {
        let _ = self.dialler.set(dialler);
    }

    /// Asks another cluster once.
    pub(super) async fn dial(
        &self,
        remote: &RemoteCluster,
        request: (Kind, &[u8]),
        limit: Duration,
    ) -> Result<Bytes, String> {
        let no_port =
            "this node has no port for regions: set listen.regions, or --regions-listen for `dev`";
        let own = self.look(|catalog| catalog.cluster()).ok_or("this cluster is not formed yet")?;
        self.dialler.get().ok_or(no_port)?.ask(own, remote, request, limit).await
    }

    /// Has another region answer a request. Returns the body of its answer.
    pub(super) async fn forward_to(
        &self,
        remote: &RemoteCluster,
        sent: Sent<'_>,
    ) -> Result<Vec<u8>, ApiError> {
        let (operation, body) = (sent.operation, Bytes::copy_from_slice(sent.body));
        let request =
            ControlRequest { remaining: DEADLINE, operation, body, requester: None }.encode();
        let answer = self.dial(remote, (Kind::Client, &request), DEADLINE + WAY);
        // Also for the wait for its turn.
        let answer = tokio::time::timeout(DEADLINE + 2 * WAY, answer)
            .await
            .map_err(|_| ApiError::unavailable())?;
        match ControlAnswer::decode(answer.map_err(ApiError::unavailable_because)?) {
            Ok(ControlAnswer::Decided { reply, .. }) => reply.map(String::into_bytes),
            Ok(ControlAnswer::NotLeader(_) | ControlAnswer::Unknown) | Err(_) => {
                Err(ApiError::internal())
            }
        }
    }

    /// Answers a request that another region has forwarded. That region has checked its signature.
    pub(crate) async fn answer_forwarded(&self, from: &RemoteCluster, request: Bytes) -> Bytes {
        let reply = async {
            if !from.accepts_clients {
                let (here, there) = (&self.service.region, &from.region);
                return Err(ApiError::access_denied_because(format!(
                    "The request is signed for region {here}, which does not accept the clients of region {there}: sign for \
                     {there}, or set acceptClients where {here} declares {there}"
                )));
            }
            let ControlRequest { operation, body, .. } =
                ControlRequest::decode_any(request).map_err(|_| ApiError::unknown_operation())?;
            // How its client came to that region is not known here.
            let origin = Origin {
                address: None,
                is_secure: false,
                user_agent: None,
                at: self.clock.agreed(clock::wall()),
            };
            let caller =
                Caller::unrestricted(&self.service.account, &format!("region/{}", from.region));
            let permit = Permit::new(
                caller.into(),
                origin,
                (operation, random::label()),
                Arc::clone(&self.audit),
            );
            let sent = Sent { guard: Some(&permit), ..Sent::new(operation, &body) };
            let reply = self.call(Request::parse(operation, &body)?, sent).await?;
            String::from_utf8(reply.to_body()).map_err(|_| ApiError::internal())
        };
        ControlAnswer::Decided { index: LogIndex::default(), reply: reply.await }.encode()
    }
}
