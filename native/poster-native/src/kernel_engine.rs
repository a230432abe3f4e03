//! The own engine on a GPU: the choice of kernels, and the first synthesis. That is a separate step, so that it can run for the next
//! job while the GPU is busy.

use post_prover::{Assignment, Circuit, Kernels};
use proofs_core::{Gpu, bellperson_kernels};
use serde::{Deserialize, Serialize};

use crate::job_error::JobError;
use crate::partition::{Partition, with_blocks};

/// CUDA's texts for the errors 2, 46, 214 and 999, which sppark quotes. Other kernels would meet the same error.
const DEVICE_ERRORS: [&str; 4] = [
    "out of memory",
    "busy or unavailable",
    "uncorrectable ECC error",
    "unknown error",
];

/// The lowest compute capability that sppark accepts.
const VOLTA: u32 = 7;

/// Whose FFTs and MSMs run on the GPU.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum KernelSet {
    /// CUDA or OpenCL.
    #[default]
    Bellperson,
    /// CUDA only.
    Sppark,
}

impl KernelSet {
    /// The sets that this build can run on these GPUs.
    pub fn available(gpus: &[Gpu]) -> &'static [Self] {
        match gpus.first() {
            None => &[],
            Some(gpu) if gpu.cuda_capability >= Some(VOLTA) => &[Self::Bellperson, Self::Sppark],
            Some(_) => &[Self::Bellperson],
        }
    }

    /// Whether another engine may succeed on the same GPU after this error. The stock engine runs bellperson's kernels too.
    pub fn is_replaceable_after(self, error: &str) -> bool {
        self == Self::Sppark && !DEVICE_ERRORS.iter().any(|text| error.contains(text))
    }

    /// The kernels for one proof. The set must be available.
    pub fn load(self) -> Box<dyn Kernels> {
        #[cfg(feature = "cuda")]
        if self == Self::Sppark {
            return Box::new(sppark_kernels::Sppark);
        }
        bellperson_kernels()
    }
}

/// Synthesizes what the first kernels need. Calls `on_synthesis` once the vanilla proofs are parsed.
pub fn assign(
    partition: &Partition<'_>,
    on_synthesis: impl FnOnce(),
) -> Result<Assignment, JobError> {
    let circuit = Circuit::of(partition.proof_type);
    with_blocks(partition, &circuit, |blocks| {
        on_synthesis();
        Assignment::new(&circuit, blocks)
    })
}
