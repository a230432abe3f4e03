//! The kernels with which the own engine uses a GPU.

use post_prover::{Card, Kernels, ProveError, Turns};
use proofs_core::{Gpu, bellperson_kernels};
use serde::{Deserialize, Serialize};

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
    pub fn load(self) -> Result<LoadedKernels, ProveError> {
        #[cfg(feature = "cuda")]
        if self == Self::Sppark {
            let sppark = sppark_kernels::Sppark::open().map_err(ProveError::Device)?;
            return Ok(LoadedKernels {
                kernels: Box::new(sppark),
                card: Some(Box::new(sppark)),
            });
        }
        Ok(LoadedKernels {
            kernels: bellperson_kernels(),
            card: None,
        })
    }
}

/// One set of kernels, ready for a proof.
pub struct LoadedKernels {
    kernels: Box<dyn Kernels>,
    card: Option<Box<dyn Card>>,
}

impl LoadedKernels {
    /// The GPU as the prover takes it.
    pub fn gpu<'a>(&'a mut self, turns: &'a dyn Turns) -> post_prover::Gpu<'a> {
        post_prover::Gpu {
            kernels: &mut *self.kernels,
            card: self.card.as_deref(),
            turns,
        }
    }
}
