//! Other regions and the replicas of a table on the command line.

use stator_admin::Problem;
use stator_admin::api::{DeclareRemote, DeclareReplicas, Regions, Remote, Replica};

use super::error::Error;
use super::object_store::read;
use super::{AdminCli, plain, show};
use crate::options::RegionCommand;

impl AdminCli {
    pub(super) async fn region(&self, command: &RegionCommand) -> Result<(), Error> {
        match command {
            RegionCommand::List => {}
            RegionCommand::Put { region, cluster, at, ca_certificate, accept_clients } => {
                let declared = DeclareRemote {
                    cluster: cluster.clone(),
                    address: at.clone(),
                    ca_certificate: ca_certificate.as_deref().map(read).transpose()?,
                    accept_clients: *accept_clients,
                };
                declared.validate(region).map_err(Problem::Invalid)?;
                self.client.declare_remote(region, &declared).await?;
            }
            RegionCommand::Delete { region } => {
                let known = self.client.regions().await?.remote_clusters;
                self.client.delete_remote(plain(region)?).await?;
                if known.iter().all(|remote| remote.region != *region) {
                    return Err(Error::NoRegion(region.clone()));
                }
            }
        }
        let regions = self.client.regions().await?;
        self.show(&regions, || words(&regions));
        Ok(())
    }

    pub(super) async fn replicas(&self, table: &str, detach: Option<&str>) -> Result<(), Error> {
        if let Some(region) = detach {
            let declared =
                DeclareReplicas { remove: vec![region.to_owned()], ..Default::default() };
            self.client.declare_replicas(plain(table)?, &declared).await?;
        }
        let all = self.client.replicas(plain(table)?).await?;
        let head = ["REGION", "STATUS", "LAG", "PENDING", "PROBLEM"].map(str::to_owned).to_vec();
        self.show(&all, || {
            show::table([head].into_iter().chain(all.replicas.iter().map(row)).collect())
        });
        Ok(())
    }
}

fn words(Regions { region, cluster, remote_clusters }: &Regions) -> String {
    let head = ["REGION", "CLUSTER", "ADDRESS", "CLIENTS", "ANSWERS"].map(str::to_owned).to_vec();
    let here = [region, cluster, "-", "-", "this cluster"].map(str::to_owned).to_vec();
    let row = |remote: &Remote| {
        vec![
            remote.region.clone(),
            remote.cluster.clone(),
            remote.address.clone(),
            if remote.accept_clients { "accepted" } else { "refused" }.to_owned(),
            remote.problem.as_ref().map_or_else(|| "yes".to_owned(), |why| format!("no: {why}")),
        ]
    };
    show::table([head, here].into_iter().chain(remote_clusters.iter().map(row)).collect())
}

fn row(replica: &Replica) -> Vec<String> {
    let number = |number: Option<u64>, unit| number.map(|it| format!("{it} {unit}"));
    let differs =
        replica.settings_differ.as_ref().map(|what| format!("its settings differ: {what}"));
    let cells = [
        number(replica.lag_millis, "ms"),
        number(replica.pending_bytes, "B"),
        replica.problem.clone().or(differs),
    ];
    let cells = cells.map(|cell| show::or_dash(&cell.unwrap_or_default()));
    [replica.region.clone(), replica.status.clone()].into_iter().chain(cells).collect()
}
