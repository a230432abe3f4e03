//! The settings of a prover.

use crate::Arithmetic;

/// How a prover holds its points.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    /// The field arithmetic to use.
    pub arithmetic: Arithmetic,
    /// Keep the points in memory between proofs.
    pub resident: bool,
    /// Memory for precomputed multiples of resident points. Multiples speed up small MSMs.
    pub multiples_bytes: u64,
    /// Largest chunk. Streaming holds three chunks. On a GPU, each chunk is an MSM of its own.
    pub chunk_bytes: usize,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            arithmetic: Arithmetic::detect(),
            resident: false,
            multiples_bytes: 0,
            chunk_bytes: 1 << 30,
        }
    }
}
