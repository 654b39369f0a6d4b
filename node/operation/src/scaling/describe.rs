//! The operations that show targets, policies and tags.

use stator_catalog::Catalog;
use stator_model::TableDescription;
use stator_model::scaling::{ScalableTarget, ScalingPolicy};
use stator_protocol::{ApiError, JsonWriter};

use super::members::{Members, required};
use super::target_id::{TargetId, check_namespace};
use super::{NAMESPACE, TARGET_TRACKING};
use crate::constraint::Violations;
use crate::{Reply, ServiceInfo};

/// The most entries of a page, and the most names that a request may filter by.
const PAGE: usize = 50;

/// A request that changes nothing, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Describe {
    /// DescribeScalableTargets.
    Targets(Box<Filter>),
    /// DescribeScalingPolicies.
    Policies(Box<Filter>),
    /// DescribeScheduledActions. There are never any.
    Schedules,
    /// ListTagsForResource, with its ARN.
    Tags(String),
}

/// Which targets a page shows. An empty list lets all pass.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Filter {
    resources: Vec<String>,
    policies: Vec<String>,
    dimension: Option<String>,
    first: Option<TargetId>,
    most: usize,
}

/// A target that exists.
struct Registered<'a> {
    id: TargetId,
    table: &'a TableDescription,
    target: &'a ScalableTarget,
}

impl Describe {
    pub(super) fn targets(mut members: Members) -> Result<Self, ApiError> {
        let resources = members.resources.take().unwrap_or_default();
        Filter::new(members, resources, Vec::new()).map(Self::Targets)
    }

    pub(super) fn policies(mut members: Members) -> Result<Self, ApiError> {
        let resources = Vec::from_iter(members.resource.take());
        let policies = members.policies.take().unwrap_or_default();
        Filter::new(members, resources, policies).map(Self::Policies)
    }

    pub(super) fn schedules(members: Members) -> Result<Self, ApiError> {
        Filter::new(members, Vec::new(), Vec::new()).map(|_| Self::Schedules)
    }

    pub(super) fn tags(members: Members) -> Result<Self, ApiError> {
        required("resourceARN", members.arn).map(Self::Tags)
    }

    pub(crate) fn reply(
        &self,
        catalog: &Catalog,
        service: &ServiceInfo,
    ) -> Result<Reply, ApiError> {
        Ok(match self {
            Self::Targets(filter) => {
                let found = filter.targets(catalog);
                filter.page("ScalableTargets", found, |it, entry| it.write_target(entry, service))
            }
            Self::Policies(filter) => {
                let is_asked = |policy: &ScalingPolicy| {
                    filter.policies.is_empty() || filter.policies.contains(&policy.name)
                };
                let found = filter
                    .targets(catalog)
                    .filter(|it| it.target.policy.as_ref().is_some_and(is_asked));
                filter.page("ScalingPolicies", found, |it, entry| it.write_policy(entry, service))
            }
            Self::Schedules => Reply::object(|body| body.member("ScheduledActions").array(|_| {})),
            Self::Tags(arn) => {
                let id = TargetId::with_arn(arn)?;
                let table = catalog.table_by_name(&id.table).filter(|_| id.arn(service) == *arn);
                let target = table.and_then(|it| it.settings.auto_scaling.0.get(&id.dimension));
                let tags = &target.ok_or_else(|| ApiError::resource_not_found(arn))?.tags;
                Reply::object(|body| {
                    body.member("Tags").object(|map| {
                        tags.iter().for_each(|(key, value)| map.member(key).text(value))
                    });
                })
            }
        })
    }
}

impl Filter {
    fn new(
        members: Members,
        resources: Vec<String>,
        policies: Vec<String>,
    ) -> Result<Box<Self>, ApiError> {
        check_namespace(&members)?;
        let mut violations = Violations::new();
        violations.counted("resourceIds", ("[...]", resources.len()), 0, PAGE);
        violations.counted("policyNames", ("[...]", policies.len()), 0, PAGE);
        violations.at_least("maxResults", members.most.unwrap_or(1), 1);
        violations.finish()?;
        let most = members
            .most
            .and_then(|most| usize::try_from(most).ok())
            .map_or(PAGE, |most| most.min(PAGE));
        let first = members.token.map(|token| {
            TargetId::at(&token).ok_or_else(|| {
                ApiError::validation("NextToken is not one that a page has returned")
            })
        });
        let (first, dimension) = (first.transpose()?, members.dimension);
        Ok(Box::new(Self { resources, policies, dimension, first, most }))
    }

    fn targets<'a>(&self, catalog: &'a Catalog) -> impl Iterator<Item = Registered<'a>> {
        let all = catalog.tables().flat_map(|table| {
            table.settings.auto_scaling.0.iter().map(|(dimension, target)| {
                let id = TargetId { table: table.name.clone(), dimension: dimension.clone() };
                Registered { id, table, target }
            })
        });
        all.filter(|Registered { id, .. }| {
            self.first.as_ref().is_none_or(|first| first <= id)
                && (self.resources.is_empty() || self.resources.contains(&id.resource()))
                && self.dimension.as_ref().is_none_or(|it| *it == id.dimension_name())
        })
    }

    fn page<'a>(
        &self,
        list: &str,
        mut found: impl Iterator<Item = Registered<'a>>,
        write: impl Fn(&Registered<'a>, &mut JsonWriter),
    ) -> Reply {
        Reply::object(|body| {
            body.member(list).array(|list| {
                for it in found.by_ref().take(self.most) {
                    list.object(|entry| {
                        entry.member("ServiceNamespace").text(NAMESPACE);
                        entry.member("ResourceId").text(&it.id.resource());
                        entry.member("ScalableDimension").text(&it.id.dimension_name());
                        entry.member("CreationTime").timestamp(it.table.created);
                        write(&it, entry);
                    });
                }
            });
            if let Some(next) = found.next() {
                body.member("NextToken").text(&next.id.path());
            }
        })
    }
}

impl Registered<'_> {
    fn write_target(&self, entry: &mut JsonWriter, service: &ServiceInfo) {
        let ScalableTarget { min, max, suspended, .. } = self.target;
        entry.member("MinCapacity").integer(*min);
        entry.member("MaxCapacity").integer(*max);
        // The service uses this role, too, whatever role a request names.
        entry.member("RoleARN").text(&format!(
            "arn:aws:iam::{}:role/aws-service-role/dynamodb.application-autoscaling.amazonaws.com/\
             AWSServiceRoleForApplicationAutoScaling_DynamoDBTable",
            service.account
        ));
        entry.member("SuspendedState").object(|state| {
            state.member("DynamicScalingInSuspended").flag(suspended.scale_in);
            state.member("DynamicScalingOutSuspended").flag(suspended.scale_out);
            state.member("ScheduledScalingSuspended").flag(suspended.scheduled);
        });
        entry.member("ScalableTargetARN").text(&self.id.arn(service));
    }

    fn write_policy(&self, entry: &mut JsonWriter, service: &ServiceInfo) {
        let Some(policy) = &self.target.policy else { return };
        entry.member("PolicyARN").text(&self.id.policy_arn(&policy.name, service));
        entry.member("PolicyName").text(&policy.name);
        entry.member("PolicyType").text(TARGET_TRACKING);
        entry.member("TargetTrackingScalingPolicyConfiguration").object(|tracking| {
            tracking.member("TargetValue").double(f64::from(policy.utilization) / 100.0);
            let metric = tracking.member("PredefinedMetricSpecification");
            metric.object(|metric| metric.member("PredefinedMetricType").text(&self.id.metric()));
            tracking.member("ScaleOutCooldown").integer(policy.scale_out_cooldown.into());
            tracking.member("ScaleInCooldown").integer(policy.scale_in_cooldown.into());
            tracking.member("DisableScaleIn").flag(policy.disable_scale_in);
        });
        entry.member("Alarms").array(|_| {});
    }
}
