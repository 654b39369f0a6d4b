//! The exact distance, as the service has it: floats of 4 bytes, summed in 8.

use stator_model::vector::Distance;

use crate::kernel::sum;

/// The vector of a search.
pub struct Probe<'a> {
    distance: Distance,
    vector: &'a [u8],
    squares: f64,
}

pub(crate) fn squares(vector: &[u8]) -> f64 {
    sum(vector, vector, |a, _| a * a)
}

impl<'a> Probe<'a> {
    /// One for this vector.
    pub fn new(distance: Distance, vector: &'a [u8]) -> Self {
        Self { distance, vector, squares: squares(vector) }
    }

    /// The rank of a vector of the same length. The zero vector is at a right angle to all.
    pub fn rank(&self, other: &[u8]) -> f64 {
        let dot = || sum(self.vector, other, |a, b| a * b);
        match self.distance {
            Distance::DotProduct => -dot(),
            Distance::Euclidean => sum(self.vector, other, |a, b| (a - b) * (a - b)),
            Distance::Cosine => {
                let lengths = (self.squares * squares(other)).sqrt();
                let cosine = if lengths > 0.0 { dot() / lengths } else { 0.0 };
                2.0 * (1.0 - cosine.clamp(-1.0, 1.0))
            }
        }
    }
}
