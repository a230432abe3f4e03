//! The settings of a prover.

use crate::Arithmetic;

/// A GPU pays for a bucket reduction with each chunk, so it gets the largest ones.
const CHUNK_BYTES_MAX: usize = 1 << 30;
/// On a CPU, the threads only wait for each other after each chunk. This much keeps a thread busy for seconds.
const CHUNK_BYTES_PER_THREAD: usize = 128 << 20;

/// How much memory a proof may use. The node chooses, because only it knows all slots of the machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Memory {
    /// Like `Streaming`, but the points stay in memory between proofs.
    Resident,
    /// Each proof reads the points from the parameter file. It may use as much memory as rust-fil-proofs would.
    #[default]
    Streaming,
    /// Streaming, on a machine too small for rust-fil-proofs. A full partition must fit into 12 GB.
    Low,
}

/// How a prover holds its points.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    /// The field arithmetic to use.
    pub arithmetic: Arithmetic,
    /// Decides whether the points are kept, and how large the buckets of an MSM may be.
    pub memory: Memory,
    /// Largest chunk. Streaming holds three chunks. On a GPU, each chunk is an MSM of its own.
    pub chunk_bytes: usize,
}

impl Options {
    /// The settings for a GPU, whose kernels take points in blst's form.
    pub fn for_gpu(memory: Memory) -> Self {
        Self {
            arithmetic: Arithmetic::Plain,
            memory,
            chunk_bytes: CHUNK_BYTES_MAX,
        }
    }
}

impl Default for Options {
    /// The settings for this CPU and this process's threads.
    fn default() -> Self {
        Self {
            arithmetic: Arithmetic::detect(),
            memory: Memory::default(),
            chunk_bytes: CHUNK_BYTES_MAX.min(CHUNK_BYTES_PER_THREAD * rayon::current_num_threads()),
        }
    }
}
