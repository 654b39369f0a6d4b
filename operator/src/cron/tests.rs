use super::*;

/// The next three times after a moment in UTC. Each is also the last one up to itself.
fn next(schedule: &str, zone: Option<&str>, after: &str) -> Vec<String> {
    let cron = Cron::read(schedule, zone).unwrap();
    let first = cron.next(format!("{after}:00Z").parse().unwrap());
    let times = std::iter::successors(first, |time| cron.next(*time)).take(3);
    let times = times.inspect(|time| assert_eq!(cron.last(*time), Some(*time)));
    times.map(|time| time.strftime("%y-%m-%d %H:%M").to_string()).collect()
}

#[test]
fn times_are_those_of_a_cron_job() {
    // A Friday.
    let now = "2026-12-25T10:00";
    for (schedule, times) in [
        ("* * * * *", ["26-12-25 10:01", "26-12-25 10:02", "26-12-25 10:03"]),
        ("@daily", ["26-12-26 00:00", "26-12-27 00:00", "26-12-28 00:00"]),
        ("10/20 9-23/14 * * ?", ["26-12-25 23:10", "26-12-25 23:30", "26-12-25 23:50"]),
        ("0 3 * JAN mon,7", ["27-01-03 03:00", "27-01-04 03:00", "27-01-10 03:00"]),
        ("0 0 1 * tue", ["26-12-29 00:00", "27-01-01 00:00", "27-01-05 00:00"]),
        ("0 0 29 2 *", ["28-02-29 00:00", "32-02-29 00:00", "36-02-29 00:00"]),
    ] {
        assert_eq!(next(schedule, None, now), times, "{schedule}");
    }
    assert_eq!(next("0 0 30 2 *", None, now), [""; 0]);
}

#[test]
fn each_day_has_one_backup_when_the_clocks_change() {
    let next = |after| next("30 2 * * *", Some("Europe/Berlin"), after);
    assert_eq!(next("2026-03-28T00:00"), ["26-03-28 01:30", "26-03-29 01:30", "26-03-30 00:30"]);
    assert_eq!(next("2026-10-24T00:00"), ["26-10-24 00:30", "26-10-25 00:30", "26-10-26 01:30"]);
}

#[test]
fn what_cannot_be_read_is_named() {
    for (schedule, text) in [
        ("* * * *", "has five fields"),
        ("@every 1h", "has five fields"),
        ("60 * * * *", "\"60\" is no minute"),
        ("* 5-2 * * *", "is no hour"),
        ("* * 0 * *", "is no day of the month"),
        ("* * * */0 *", "is no month"),
        ("* * * * mon,", "is no day of the week"),
    ] {
        let error = Cron::read(schedule, None).expect_err(schedule).to_string();
        assert!(error.contains(text), "{error}");
    }
    assert_eq!(Cron::read("@daily", Some("Mars")).err(), Some(CronError::Zone("Mars".to_owned())));
}
