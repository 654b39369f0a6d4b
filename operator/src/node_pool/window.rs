//! The times in which an upgrade of a pool may begin.

use k8s_openapi::jiff::{SignedDuration, Timestamp};

use crate::cron::Cron;
use crate::kinds::UpgradeWindow;

/// When the next window opens; `None` while one is open.
///
/// # Errors
/// The field that is wrong, and why.
pub(super) fn next(window: &UpgradeWindow, now: Timestamp) -> Result<Option<Timestamp>, String> {
    let wrong = |text: &str| format!("spec.upgradeWindow.{text}");
    let cron = Cron::read(&window.schedule, window.time_zone.as_deref());
    let cron = cron.map_err(|error| wrong(&error.to_string()))?;
    let duration = window.duration.parse().ok().filter(SignedDuration::is_positive);
    let duration = duration.ok_or_else(|| wrong("duration: is a time such as 4h or 90m"))?;
    let next = cron.next(now).ok_or_else(|| wrong("schedule: there is no such day"))?;
    let is_open = cron.last(now).is_some_and(|began| now.duration_since(began) < duration);
    Ok((!is_open).then_some(next))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(schedule: &str, duration: &str, now: &str) -> Result<Option<String>, String> {
        let (schedule, duration) = (schedule.to_owned(), duration.to_owned());
        let window = UpgradeWindow { schedule, duration, time_zone: Some("Europe/Berlin".into()) };
        Ok(next(&window, now.parse().unwrap())?.map(|it| it.to_string()))
    }

    #[test]
    fn a_window_is_open_from_its_time_for_its_duration() {
        let saturday = |now| at("0 23 * * SAT", "4h", now).unwrap();
        assert_eq!(saturday("2027-01-09T21:59:59Z").unwrap(), "2027-01-09T22:00:00Z");
        assert_eq!(saturday("2027-01-09T22:00:00Z"), None);
        assert_eq!(saturday("2027-01-10T01:59:59Z"), None);
        assert_eq!(saturday("2027-01-10T02:00:00Z").unwrap(), "2027-01-16T22:00:00Z");
    }

    #[test]
    fn a_window_that_never_opens_is_refused() {
        for (schedule, duration, field) in [
            ("0 0 30 2 *", "1h", "schedule"),
            ("daily", "1h", "schedule"),
            ("@daily", "0m", "duration"),
        ] {
            let error = at(schedule, duration, "2027-01-09T00:00:00Z").unwrap_err();
            assert!(error.starts_with(&format!("spec.upgradeWindow.{field}: ")), "{error}");
        }
    }
}
