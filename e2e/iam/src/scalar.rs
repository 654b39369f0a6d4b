//! Reads the values that conditions compare. `None` means that the text is not of that type.

use std::net::IpAddr;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

const MAX_DIGITS: usize = 15;

pub(crate) fn boolean(text: &str) -> Option<bool> {
    text.to_ascii_lowercase().parse().ok()
}

pub(crate) fn binary(text: &str) -> Option<Vec<u8>> {
    STANDARD.decode(text).ok()
}

/// A decimal times 10^15, which is a whole number.
pub(crate) fn number(text: &str) -> Option<i128> {
    let (sign, unsigned) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
    if unsigned.chars().filter(char::is_ascii_digit).count() > MAX_DIGITS {
        return None;
    }
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, "0"));
    if whole.is_empty() || fraction.is_empty() {
        return None;
    }
    Some(sign * digits(&format!("{whole}{fraction:0<MAX_DIGITS$}"))?)
}

/// Milliseconds since 1970 began in UTC.
pub(crate) fn date(text: &str) -> Option<i128> {
    if let Some(seconds) = digits(text) {
        return seconds.checked_mul(1000);
    }
    let (day, time) = text.split_once('T').unwrap_or((text, "00:00Z"));
    let (clock, zone) = time.split_at(time.find(['Z', '+', '-'])?);
    let offset = match zone.split_at(1) {
        ("Z", "") => 0,
        ("+", offset) if offset.len() == "hh:mm".len() => time_of_day(offset)?,
        ("-", offset) if offset.len() == "hh:mm".len() => -time_of_day(offset)?,
        _ => return None,
    };
    Some(days_since_1970(day)? * 86_400_000 + time_of_day(clock)? - offset)
}

fn time_of_day(text: &str) -> Option<i128> {
    let (hour, minute, second, millisecond) = match (shape(text).as_str(), &*fields(text)?) {
        ("99:99", &[hour, minute]) => (hour, minute, 0, 0),
        ("99:99:99", &[hour, minute, second]) => (hour, minute, second, 0),
        ("99:99:99.999", &[hour, minute, second, fraction]) => (hour, minute, second, fraction),
        _ => return None,
    };
    (hour < 24 && minute < 60 && second < 60)
        .then_some(((hour * 60 + minute) * 60 + second) * 1000 + millisecond)
}

fn days_since_1970(text: &str) -> Option<i128> {
    let ("9999-99-99", &[year, month, day]) = (shape(text).as_str(), &*fields(text)?) else {
        return None;
    };
    if !(1..=12).contains(&month) || !(1..=days_in_month(year, month)).contains(&day) {
        return None;
    }
    let days_in_year = |year| if is_leap(year) { 366 } else { 365 };
    // One of the two ranges is empty.
    let years_after: i128 = (1970..year).map(days_in_year).sum();
    let years_before: i128 = (year..1970).map(days_in_year).sum();
    let months: i128 = (1..month).map(|month| days_in_month(year, month)).sum();
    Some(years_after - years_before + months + day - 1)
}

fn days_in_month(year: i128, month: i128) -> i128 {
    match month {
        2 if is_leap(year) => 29,
        2 => 28,
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}

fn is_leap(year: i128) -> bool {
    year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)
}

/// The text with a 9 for each digit.
fn shape(text: &str) -> String {
    text.replace(|c: char| c.is_ascii_digit(), "9")
}

fn fields(text: &str) -> Option<Vec<i128>> {
    text.split(['-', ':', '.']).map(digits).collect()
}

/// Unlike `parse` alone, this takes no sign.
fn digits(text: &str) -> Option<i128> {
    text.parse().ok().filter(|_| text.chars().all(|c| c.is_ascii_digit()))
}

/// The 32 or 128 bits of an IP address, spelt out.
pub(crate) fn address(text: &str) -> Option<String> {
    Some(match text.parse().ok()? {
        IpAddr::V4(address) => format!("{:032b}", address.to_bits()),
        IpAddr::V6(address) => format!("{:0128b}", address.to_bits()),
    })
}

pub(crate) struct Network {
    prefix: String,
    width: usize,
}

impl Network {
    pub(crate) fn read(text: &str) -> Option<Self> {
        let (bits, length) = match text.split_once('/') {
            Some((base, length)) => (address(base)?, Some(length.parse().ok()?)),
            None => (address(text)?, None),
        };
        let width = bits.len();
        Some(Self { prefix: bits.get(..length.unwrap_or(width))?.to_owned(), width })
    }

    pub(crate) fn contains(&self, address: &str) -> bool {
        address.len() == self.width && address.starts_with(&self.prefix)
    }
}
