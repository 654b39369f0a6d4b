//! When disks grow, and to which size: a pure function.

use super::history::whole;
use crate::kinds::AutoGrow;
use crate::quantity;

const THRESHOLD_PERCENT: i32 = 80;
const STEP_PERCENT: i32 = 20;
const MEBIBYTE: f64 = 1_048_576.0;

/// The next size of disks that have this one, if this part of the fullest is used.
pub(super) fn grown(size: &str, used: f64, grow: &AutoGrow) -> Option<String> {
    let part = |percent: Option<i32>, usual| f64::from(percent.unwrap_or(usual)) / 100.0;
    let (size, most) = (quantity::value(size)?, quantity::value(&grow.max_size)?);
    if used < part(grow.threshold_percent, THRESHOLD_PERCENT) || size >= most {
        return None;
    }
    let next = whole(size * (1.0 + part(grow.step_percent, STEP_PERCENT)) / MEBIBYTE);
    Some(if next as f64 * MEBIBYTE < most { format!("{next}Mi") } else { grow.max_size.clone() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disks_grow_in_steps_from_their_threshold_up_to_their_limit() {
        let usual =
            AutoGrow { threshold_percent: None, step_percent: None, max_size: "1.5Ti".to_owned() };
        assert_eq!(grown("10Gi", 0.79, &usual), None);
        assert_eq!(grown("10Gi", 0.8, &usual).as_deref(), Some("12288Mi"));
        assert_eq!(grown("1400Gi", 0.9, &usual).as_deref(), Some("1.5Ti"));
        assert_eq!([grown("1536Gi", 1.0, &usual), grown("2Ti", 1.0, &usual)], [None, None]);
        let early = AutoGrow { threshold_percent: Some(50), step_percent: Some(100), ..usual };
        assert_eq!(grown("1G", 0.5, &early).as_deref(), Some("1908Mi"));
    }
}
