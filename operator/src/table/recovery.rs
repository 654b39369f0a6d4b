//! What the status of a `Table` says about its archive. Pure.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use stator_admin::api::{self, Behind, Recovery};

use crate::figures::time;
use crate::kinds::{BACKUPS_HEALTHY, GapStatus, RecoveryStatus, TableObjectStatus, condition};

/// How old `latestRestorableDateTime` may be. Each change of it is a write to the API server.
const LATEST_AGE: SignedDuration = SignedDuration::from_mins(4);
const DIFFERS: &str = "ArchiveDiffers";

/// Takes over what the nodes say of the archive of a table.
pub(super) fn describe(
    there: &api::Table,
    status: &mut TableObjectStatus,
    generation: Option<i64>,
    now: Timestamp,
) {
    let before = status.continuous_backups.take().unwrap_or_default();
    let conditions = status.conditions.clone();
    status.conditions.retain(|it| it.type_ != BACKUPS_HEALTHY);
    status.continuous_backups = there.recovery.as_ref().map(|it| window(it, before));
    let differs = there.difference.as_ref().map(|it| (false, DIFFERS, it.to_string()));
    let archive = there.recovery.as_ref().zip(status.continuous_backups.as_ref());
    let health = archive.map(|(recovery, window)| health(recovery, window));
    if let Some((is_healthy, reason, text)) = differs.or(health) {
        let healthy = (BACKUPS_HEALTHY, is_healthy);
        status.conditions.push(condition(healthy, (reason, &text), &conditions, generation, now));
    }
}

fn window(recovery: &Recovery, before: RecoveryStatus) -> RecoveryStatus {
    // While some partition does not answer, the nodes do not know the window.
    let known = before.earliest_restorable_date_time.zip(before.latest_restorable_date_time);
    let now_known = recovery.window.map(|it| (time(it.from), time(it.to)));
    let (earliest, latest) = now_known.or(known.filter(|_| !recovery.starting)).unzip();
    let proved = before.last_proved_date_time.filter(|_| recovery.window.is_none());
    RecoveryStatus {
        last_proved_date_time: recovery.proved.map(time).or(proved),
        earliest_restorable_date_time: earliest,
        latest_restorable_date_time: latest,
        last_gap: recovery
            .gap
            .map(|it| GapStatus { from: time(it.from), to: time(it.to) })
            .or(before.last_gap),
    }
}

fn health(recovery: &Recovery, window: &RecoveryStatus) -> (bool, &'static str, String) {
    if let Some(Behind { since, why, kept_until }) = &recovery.behind {
        let (since, until) = (time(*since).0, time(*kept_until).0);
        let text = format!(
            "changes since {since} are not in the object store: {why}; nodes keep them until {until} if their disks have room"
        );
        return (false, "ArchiveBehind", text);
    }
    match window.latest_restorable_date_time {
        Some(_) => (true, "ArchiveCurrent", "changes reach the object store".to_owned()),
        None => (false, "ArchiveStarting", "the nodes upload a first copy of the table".to_owned()),
    }
}

/// The condition BackupsHealthy of a status.
fn healthy(status: &TableObjectStatus) -> Option<&Condition> {
    status.conditions.iter().find(|it| it.type_ == BACKUPS_HEALTHY)
}

/// Whether the nodes say something about the archive of a table that its status should have by now.
pub(super) fn is_outdated(status: &TableObjectStatus, there: &api::Table, now: Timestamp) -> bool {
    let mut new = status.clone();
    describe(there, &mut new, None, now);
    let reason = |status| healthy(status).map(|it| &it.reason);
    let latest =
        |it: &TableObjectStatus| it.continuous_backups.clone()?.latest_restorable_date_time;
    let age = latest(status).zip(latest(&new)).map(|(old, new)| new.0.duration_since(old.0));
    let keys = |status| healthy(status).filter(|it| it.reason == DIFFERS).map(|it| &it.message);
    reason(status) != reason(&new)
        || keys(status) != keys(&new)
        || gap(status) != gap(&new)
        || age > Some(LATEST_AGE)
}

fn gap(status: &TableObjectStatus) -> Option<&GapStatus> {
    status.continuous_backups.as_ref()?.last_gap.as_ref()
}

/// The reasons and texts of Warnings about a change of the status.
pub(super) fn warnings(
    before: &TableObjectStatus,
    status: &TableObjectStatus,
) -> Vec<(&'static str, String)> {
    let new_reason = ["ArchiveBehind", DIFFERS].into_iter().find_map(|reason| {
        let with = |status| healthy(status).filter(|it| it.reason == reason);
        with(status).filter(|_| with(before).is_none()).map(|it| (reason, it.message.clone()))
    });
    let new_gap = gap(status).filter(|it| gap(before) != Some(it)).map(|GapStatus { from, to }| {
        let (from, to) = (from.0, to.0);
        format!(
            "the archive lacks changes from {from} to {to}: no second in between can be restored"
        )
    });
    new_reason.into_iter().chain(new_gap.map(|text| ("ArchiveGap", text))).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const NOW: Timestamp = Timestamp::UNIX_EPOCH;

    fn table(recovery: Value) -> api::Table {
        serde_json::from_value(json!({
            "name": "orders", "arn": "arn", "status": "ACTIVE", "owner": "api", "partitions": 1, "withoutLeader": 0, "created": 0,
            "difference": recovery.get("difference"), "recovery": recovery,
        }))
        .unwrap()
    }

    /// Follows the nodes. Returns whether that was due, the reason of the condition, and the Warnings.
    fn follow(status: &mut TableObjectStatus, recovery: Value) -> (bool, String, Vec<String>) {
        let (before, there) = (status.clone(), table(recovery));
        describe(&there, status, Some(1), NOW);
        let reason = healthy(status).map(|it| format!("{} {}", it.status, it.reason));
        let warnings = warnings(&before, status).into_iter().map(|(_, text)| text).collect();
        (is_outdated(&before, &there, NOW), reason.unwrap_or_default(), warnings)
    }

    #[test]
    fn the_status_follows_the_archive_and_warns_once() {
        let status = &mut TableObjectStatus::default();
        let quiet = |is_due, reason: &str| (is_due, reason.to_owned(), Vec::new());
        let up_to = |second: u64| json!({"days": 35, "window": {"from": 0, "to": second * 1_000}});
        assert_eq!(follow(status, json!({"days": 35})), quiet(true, "False ArchiveStarting"));
        assert_eq!(follow(status, up_to(1)), quiet(true, "True ArchiveCurrent"));
        assert_eq!(follow(status, up_to(241)), quiet(false, "True ArchiveCurrent"));
        assert_eq!(follow(status, up_to(602)), quiet(true, "True ArchiveCurrent"));

        let behind =
            json!({"days": 35, "behind": {"since": 60_000, "why": "403", "keptUntil": 86_460_000}});
        let text = "changes since 1970-01-01T00:01:00Z are not in the object store: 403; nodes keep them until \
                    1970-01-02T00:01:00Z if their disks have room";
        let warned = (true, "False ArchiveBehind".to_owned(), vec![text.to_owned()]);
        assert_eq!(follow(status, behind.clone()), warned);
        assert_eq!(follow(status, behind), quiet(false, "False ArchiveBehind"));

        let gap = json!({"days": 35, "gap": {"from": 60_000, "to": 120_000}});
        let (_, _, warnings) = follow(status, gap.clone());
        assert!(warnings[0].contains("from 1970-01-01T00:01:00Z to 1970-01-01T00:02:00Z"));
        assert_eq!(follow(status, gap), quiet(false, "True ArchiveCurrent"));
        let difference = json!({"table": "orders", "range": "0-f", "keys": ["k"], "second": 0});
        let differs = json!({"days": 35, "proved": 5_000, "difference": difference});
        let (is_due, reason, warnings) = follow(status, differs.clone());
        let proved = status.continuous_backups.clone().unwrap().last_proved_date_time;
        assert_eq!(proved, Some(time(5_000)));
        assert_eq!((is_due, &*reason), (true, "False ArchiveDiffers"));
        assert!(
            warnings[0].contains("orders differs from its archive in the range 0-f, such as at k;")
        );
        assert_eq!(follow(status, differs), quiet(false, "False ArchiveDiffers"));
        assert_eq!(follow(status, up_to(603)), quiet(true, "True ArchiveCurrent"));
        let starting = json!({"days": 35, "starting": true});
        assert_eq!(follow(status, starting), quiet(true, "False ArchiveStarting"));
        assert_eq!(follow(status, Value::Null), quiet(true, ""));
        assert_eq!(*status, TableObjectStatus::default());
    }
}
