//! The own engine on a GPU: our synthesis with bellperson's kernels. Synthesis is a separate step, so that it can run
//! for the next job while the GPU is busy.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use frames::ProofType;
use post_prover::{Assignment, Circuit, Randomisers, PROOF_BYTES};
use proofs_core::{KernelProver, MappedParameters, Preemption};

use crate::job_error::JobError;
use crate::own_engine::{with_blocks, Partition};

/// Witness buffers to keep: one for the running proof and one for the next.
const SPARE_MAX: usize = 2;

/// The GPU provers of one process and their reusable witness buffers.
#[derive(Default)]
pub struct KernelEngine {
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    provers: BTreeMap<u64, Arc<KernelProver>>,
    spare: Vec<Assignment<[u8; 32]>>,
}

/// A synthesized witness, ready for the kernels.
pub struct Assigned {
    prover: Arc<KernelProver>,
    assignment: Assignment<[u8; 32]>,
}

impl KernelEngine {
    /// Synthesizes the witness. Calls `on_synthesis` once the vanilla proofs are parsed.
    pub fn assign(
        &self,
        partition: &Partition<'_>,
        parameters: &Arc<MappedParameters>,
        on_synthesis: impl FnOnce(),
    ) -> Result<Assigned, JobError> {
        let circuit = Circuit::of(partition.proof_type);
        let prover = self.prover(partition.proof_type, &circuit, parameters);
        let mut assignment = self.take_spare(&circuit);
        with_blocks(partition, &circuit, |blocks| {
            on_synthesis();
            assignment.synthesize(blocks)
        })?;
        Ok(Assigned { prover, assignment })
    }

    /// Runs the FFTs and MSMs. The proof can be paused between them.
    pub fn prove(
        &self,
        mut assigned: Assigned,
        randomisers: &Randomisers,
        preemption: &dyn Preemption,
    ) -> Result<[u8; PROOF_BYTES], JobError> {
        let proof = assigned
            .prover
            .prove(&mut assigned.assignment, randomisers, preemption)?;
        // Buffers are reused only after success, because a failure leaves them in an unknown state.
        self.keep(assigned);
        Ok(proof)
    }

    /// Keeps a witness's buffers for reuse.
    pub fn keep(&self, assigned: Assigned) {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        if state.spare.len() == SPARE_MAX {
            state.spare.remove(0);
        }
        state.spare.push(assigned.assignment);
    }

    /// Frees the idle buffers.
    pub fn release(&self) {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.spare.clear();
    }

    /// Whether any idle buffers are held.
    #[cfg(test)]
    pub fn has_spare(&self) -> bool {
        let state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        !state.spare.is_empty()
    }

    fn prover(
        &self,
        proof_type: ProofType,
        circuit: &Circuit,
        parameters: &Arc<MappedParameters>,
    ) -> Arc<KernelProver> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let make = || Arc::new(KernelProver::new(circuit, Arc::clone(parameters)));
        let prover = state
            .provers
            .entry(proof_type.number())
            .or_insert_with(make);
        Arc::clone(prover)
    }

    fn take_spare(&self, circuit: &Circuit) -> Assignment<[u8; 32]> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let fits = |spare: &Assignment<[u8; 32]>| spare.circuit() == circuit;
        match state.spare.iter().position(fits) {
            Some(index) => state.spare.remove(index),
            None => {
                // Hold buffers for one circuit only: a 32 GiB partition takes 17 GB.
                state.spare.clear();
                drop(state);
                Assignment::new(*circuit)
            }
        }
    }
}
