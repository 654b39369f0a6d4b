//! What the tables and stores of a run have beyond the usual. The moduli share no factor, so each comes with each other.

/// See the module.
#[derive(Clone, Copy, Debug, Default)]
pub struct Features {
    /// Whether tables change their class again and again.
    pub switches_class: bool,
    /// Whether the tables of clients have a vector index.
    pub has_vectors: bool,
    /// Whether stores are encrypted.
    pub is_encrypted: bool,
    /// Whether followers answer consistent reads. Else all are forwarded.
    pub reads_at_followers: bool,
}

impl Features {
    pub(super) const fn of(seed: u64) -> Self {
        Self {
            switches_class: seed % 7 == 3,
            has_vectors: seed % 11 == 10,
            is_encrypted: seed % 13 < 3,
            reads_at_followers: seed.is_multiple_of(3),
        }
    }
}
