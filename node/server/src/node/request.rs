//! How a node answers a request that passed the edge.

use std::sync::Arc;

use stator_catalog::AccessKey;
use stator_coordinator::{items, tables};
use stator_model::RemoteCluster;
use stator_model::UnixMillis;
use stator_operation::{Reply, Request};
use stator_protocol::ApiError;

use super::Node;
use crate::edge::{Sent, Service};

impl Service for Node {
    async fn call(&self, request: Request, sent: Sent<'_>) -> Result<Reply, ApiError> {
        let result = match request {
            Request::Items(request) => {
                self.busy.serves();
                items::answer(self, request, sent).await
            }
            Request::Stream(request) => Box::pin(items::stream(self, request, sent)).await,
            Request::CreateTable(_)
            | Request::DeleteTable(_)
            | Request::Alter(_)
            | Request::Transfer(_)
            | Request::BackupChange(_) => Box::pin(tables::change(self, request, sent)).await,
            Request::DescribeTable(_)
            | Request::ListTables(_)
            | Request::Look(_)
            | Request::BackupLook(_) => Box::pin(tables::look_at(self, request, sent)).await,
        };
        result.map_err(|error| error.with_arns(|resource| self.service.arn(resource)))
    }

    fn remote_cluster<'a>(
        &self,
        region: impl FnOnce() -> Option<&'a str>,
    ) -> Option<Arc<RemoteCluster>> {
        let catalog = &self.picture.load().catalog;
        catalog.has_remote_clusters().then(|| catalog.remote_cluster(region()?).cloned())?
    }

    async fn forward(&self, remote: &RemoteCluster, sent: Sent<'_>) -> Result<Vec<u8>, ApiError> {
        self.forward_to(remote, sent).await
    }

    fn unable(&self) -> Option<String> {
        Self::unable(self)
    }

    fn agreed(&self, wall: UnixMillis) -> UnixMillis {
        self.clock.agreed(wall)
    }

    fn steady(&self) -> UnixMillis {
        stator_coordinator::Environment::wall(self)
    }

    fn access_key(&self, id: &str) -> Option<Arc<AccessKey>> {
        self.picture.load().catalog.access_key(id).cloned()
    }

    fn roles(&self, name: &str) -> Vec<Arc<AccessKey>> {
        let is_meant = |key: &&Arc<AccessKey>| key.grant.is_role() && key.name() == name;
        self.picture.load().catalog.access_keys().filter(is_meant).cloned().collect()
    }
}
