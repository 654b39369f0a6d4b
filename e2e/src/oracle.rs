//! A model of the database that shares no code with it, and computes the right answers.
//!
//! Tables and items are in `BTreeMap`s, and numbers are decimal texts. It is slow and simple on purpose: when model and server differ, the model
//! must be easy to check.

mod condition;
mod draw;
mod global_index;
mod invent;
mod legacy;
mod number;
mod path;
mod range;
mod spoil;
mod table;
mod update;
mod value;
mod wording;

pub use condition::{Operand, Test};
pub use draw::Draw;
pub use global_index::GlobalIndex;
pub use invent::Invent;
pub use legacy::{Comparison, Legacy};
pub use number::{canonical, number_size};
pub use path::{Path, PathElement, clash, project};
pub use range::Range;
pub use spoil::{Flaw, Text, spoil};
pub use table::{ItemChange, LocalIndex, Model, Projection, Schema, Table, View};
pub use update::{Action, Source, update};
pub use value::{Item, Value, image_from_sdk, item_size, to_sdk, value_to_sdk};
pub use wording::Wording;

/// The square of the Euclidean distance of two vectors.
pub fn squared_distance(left: &[f32], right: &[f32]) -> f64 {
    left.iter().zip(right).map(|(a, b)| f64::from(*a) - f64::from(*b)).map(|it| it * it).sum()
}
