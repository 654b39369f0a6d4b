//! Destinations in Kinesis that clients enable. A client names only the stream: the server and the credentials are those of the node.

use stator_admin::api::trigger::{KinesisSpec, StartingPosition, TargetSpec, TriggerSpec};
use stator_model::trigger::Secrets;
use stator_trigger::Target;

use super::status::probe;
use crate::Environment;

const SECRET: &str = "kinesis";
/// The endpoint that stands for AWS itself.
const AWS: &str = "aws";

/// The settings with which a stream gets the changes of a table.
pub(super) fn spec(
    env: &impl Environment,
    table: &str,
    stream: &str,
) -> Result<(TriggerSpec, Secrets), String> {
    let (endpoint, secret) = env.kinesis().ok_or(
        "No Kinesis is declared: an operator has to set STATOR_KINESIS_ENDPOINT for all nodes",
    )?;
    let kinesis = KinesisSpec {
        stream_arn: stream.to_owned(),
        endpoint: Some(endpoint).filter(|it| it != AWS),
    };
    let secret_name = (!secret.is_empty()).then(|| SECRET.to_owned());
    let spec = TriggerSpec {
        table_name: table.to_owned(),
        starting_position: StartingPosition::Latest,
        target: TargetSpec { kinesis: Some(kinesis), secret_name, ..TargetSpec::default() },
        batch_size: Some(500),
        // Only a record that the stream finds invalid uses attempts. It must not hold up the others for a day.
        maximum_retry_attempts: Some(2),
        bisect_batch_on_function_error: Some(true),
        ..TriggerSpec::default()
    };
    Ok((spec, Secrets::from([(SECRET.to_owned(), secret)])))
}

/// Why a stream cannot be enabled, if it cannot.
pub(crate) async fn problem(env: &impl Environment, stream: &str) -> Option<String> {
    let service = env.service();
    let place: Vec<&str> = stream.split(':').skip(3).take(2).collect();
    if place != [&*service.region, &*service.account] {
        return Some(format!(
            "The stream must be in the region {} and the account {}, as the table is",
            service.region, service.account
        ));
    }
    let target = spec(env, "", stream).and_then(|(spec, secrets)| {
        Target::of(&spec.target, &secrets, &service.region).map_err(|it| it.to_string())
    });
    match target {
        Ok(target) => {
            probe(env, &target.into()).await.map(|why| format!("The stream cannot be used: {why}"))
        }
        Err(why) => Some(why),
    }
}
