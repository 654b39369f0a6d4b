//! Operations that the API has and this server does not, to distinguish them from names that
//! never were. A name leaves this list when its operation enters `OPERATIONS`.

use stator_protocol::Service;

/// Those of an API.
pub(crate) const fn of(service: Service) -> &'static [&'static str] {
    match service {
        Service::DynamoDb => DYNAMODB,
        Service::Streams => &[],
        Service::Scaling => SCALING,
        Service::Tagging => TAGGING,
    }
}

const SCALING: &[&str] = &[
    "DeleteScheduledAction",
    "DescribeScalingActivities",
    "GetPredictiveScalingForecast",
    "PutScheduledAction",
];

const TAGGING: &[&str] = &[
    "DescribeReportCreation",
    "GetComplianceSummary",
    "GetTagKeys",
    "GetTagValues",
    "ListRequiredTags",
    "StartReportCreation",
    "TagResources",
    "UntagResources",
];

const DYNAMODB: &[&str] = &["CancelBulkOperation", "StartBulkPutItems"];
