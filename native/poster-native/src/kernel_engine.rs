//! The own engine on a GPU: the choice of kernels, and the witness buffers. Synthesis is a separate step, so that it can run for the
//! next job while the GPU is busy.

use std::sync::{Mutex, MutexGuard, PoisonError};

use post_prover::{Assignment, Circuit, Kernels};
use proofs_core::{bellperson_kernels, Gpu};
use serde::{Deserialize, Serialize};

use crate::job_error::JobError;
use crate::partition::{with_blocks, Partition};

/// Witness buffers to keep: one for the running proof and one for the next.
const SPARE_MAX: usize = 2;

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
            Some(gpu) if gpu.has_cuda => &[Self::Bellperson, Self::Sppark],
            Some(_) => &[Self::Bellperson],
        }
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

/// The idle witness buffers of one process.
#[derive(Default)]
pub struct Witnesses(Mutex<Vec<Assignment>>);

impl Witnesses {
    /// Synthesizes the witness. Calls `on_synthesis` once the vanilla proofs are parsed.
    pub fn assign(
        &self,
        partition: &Partition<'_>,
        on_synthesis: impl FnOnce(),
    ) -> Result<Assignment, JobError> {
        let circuit = Circuit::of(partition.proof_type);
        // Hold buffers for one circuit only: a 32 GiB partition takes 17 GB.
        self.spare().retain(|spare| *spare.circuit() == circuit);
        let spare = self.spare().pop_if(|spare| *spare.circuit() == circuit);
        let mut assignment = spare.unwrap_or_else(|| Assignment::new(circuit));
        with_blocks(partition, &circuit, |blocks| {
            on_synthesis();
            assignment.synthesize(blocks)
        })?;
        Ok(assignment)
    }

    /// Keeps a witness's buffers for reuse.
    pub fn keep(&self, assignment: Assignment) {
        let mut spare = self.spare();
        spare.truncate(SPARE_MAX - 1);
        spare.push(assignment);
    }

    /// Frees the idle buffers.
    pub fn release(&self) {
        self.spare().clear();
    }

    /// Whether any idle buffers are held.
    #[cfg(test)]
    pub fn has_spare(&self) -> bool {
        !self.spare().is_empty()
    }

    fn spare(&self) -> MutexGuard<'_, Vec<Assignment>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
