//! Times and counts, between the admin API and the objects.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;

/// A time of a spec as the admin API has it; `None` unless it is one after 1970.
pub(crate) fn moment(text: &str) -> Option<u64> {
    text.parse::<Timestamp>().ok()?.as_millisecond().try_into().ok()
}

/// A moment of the admin API as a status has it: to the second.
pub(crate) fn time(millis: u64) -> Time {
    let second = i64::try_from(millis / 1000).ok().and_then(|it| Timestamp::from_second(it).ok());
    Time(second.unwrap_or(Timestamp::MAX))
}

/// A count of the admin API as a status has it.
pub(crate) fn number(count: impl TryInto<i64>) -> i64 {
    count.try_into().unwrap_or(i64::MAX)
}
