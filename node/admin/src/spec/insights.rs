//! `contributorInsights` of a table and of its global indexes.

use serde::{Deserialize, Serialize};
use stator_model::UnixMillis;
use stator_model::insights::{Insights, InsightsMode};

use super::TableSpec;

/// Whether the hottest keys are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum ContributorInsights {
    /// By their units and by their throttles.
    Enabled,
    /// The same: ACK takes both words.
    Enable,
    /// Only by their throttles.
    ThrottledKeys,
    /// They are not.
    Disabled,
    /// The same.
    Disable,
}

impl ContributorInsights {
    /// What a manifest says of the table or of an index.
    pub(crate) fn describing(insights: &Insights, index: Option<&str>) -> Option<Self> {
        Some(match insights.of(index)?.enabled() {
            Some(InsightsMode::AccessedAndThrottled) => Self::Enabled,
            Some(InsightsMode::Throttled) => Self::ThrottledKeys,
            None => Self::Disabled,
        })
    }

    const fn mode(self) -> Option<InsightsMode> {
        match self {
            Self::Enabled | Self::Enable => Some(InsightsMode::AccessedAndThrottled),
            Self::ThrottledKeys => Some(InsightsMode::Throttled),
            Self::Disabled | Self::Disable => None,
        }
    }
}

impl TableSpec {
    pub(super) fn insights(&self) -> Insights {
        let indexes = self.global_secondary_indexes.iter();
        let indexes = indexes.map(|it| (Some(&it.index_name), it.contributor_insights));
        let mut insights = Insights::default();
        for (index, declared) in indexes.chain([(None, self.contributor_insights)]) {
            if let Some(declared) = declared {
                insights.set(index.cloned(), declared.mode(), UnixMillis::default());
            }
        }
        insights
    }
}
