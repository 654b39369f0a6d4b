//! Compares quantities of Kubernetes by their value: if a user writes `1024Mi`, the API server returns `1Gi`.
//!
//! Manifests may contain anything: a text that is no quantity, or too large, cannot be compared.

use std::cmp::Ordering;

/// Compares two quantities; `None` if a text is none.
pub(crate) fn compare(one: &str, other: &str) -> Option<Ordering> {
    Some(billionths(one)?.cmp(&billionths(other)?))
}

/// The value of a quantity, such as bytes or cores.
pub(crate) fn value(text: &str) -> Option<f64> {
    Some(billionths(text)? as f64 / 1e9)
}

/// A size such as `10Gi`, in bytes.
pub fn bytes(text: &str) -> Option<u64> {
    u64::try_from(billionths(text)? / 1_000_000_000).ok()
}

/// A quantity in the smallest unit, `n`.
fn billionths(text: &str) -> Option<i128> {
    let end = text.find(|it: char| !it.is_ascii_digit() && it != '.').unwrap_or(text.len());
    let (number, unit) = text.split_at_checked(end)?;
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let (binary, decimal) = match unit {
        "n" => (0, -9),
        "u" => (0, -6),
        "m" => (0, -3),
        "" => (0, 0),
        "k" => (0, 3),
        "M" => (0, 6),
        "G" => (0, 9),
        "T" => (0, 12),
        "P" => (0, 15),
        "E" => (0, 18),
        "Ki" => (10, 0),
        "Mi" => (20, 0),
        "Gi" => (30, 0),
        "Ti" => (40, 0),
        "Pi" => (50, 0),
        "Ei" => (60, 0),
        _ => (0, unit.strip_prefix(['e', 'E'])?.parse().ok()?),
    };
    let digits: i128 = format!("{whole}{fraction}").parse().ok()?;
    let places = i32::try_from(fraction.len()).ok()?;
    let power = 9_i32.checked_add(decimal)?.checked_sub(places)?;
    let scale = 10_i128.checked_pow(power.unsigned_abs())?;
    let digits = digits.checked_mul(1_i128.checked_shl(binary)?)?;
    if power < 0 { digits.checked_div(scale) } else { digits.checked_mul(scale) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantities_are_compared_by_what_they_mean() {
        let same =
            [("1024Mi", "1Gi"), ("0.5", "500m"), ("1e3", "1k"), ("1.50Gi", "1536Mi"), ("2", "2.0")];
        for (one, other) in same {
            assert_eq!(compare(one, other), Some(Ordering::Equal), "{one} {other}");
        }
        for (less, more) in [("1G", "1Gi"), ("999m", "1"), ("200Gi", "1Ti"), ("1n", "1u")] {
            assert_eq!(compare(less, more), Some(Ordering::Less), "{less} {more}");
        }
    }

    #[test]
    fn what_is_no_quantity_is_not_compared() {
        let none = [
            "",
            "Gi",
            "1.2.3",
            "-1",
            "1 Gi",
            "ten",
            "1e999999999999",
            "9e99",
            "99999999999999999999Ei",
        ];
        for text in none {
            assert_eq!(compare(text, "1"), None, "{text}");
        }
    }
}
