//! One Groth16 proof on a CPU or a GPU: synthesis, FFTs, MSMs and the final three points.
//!
//! Synthesis is about 1 % of a proof, so it runs three times: for A and B, for C, and for the variables. The prover then never holds
//! more than two vectors of the domain's size. With the two chunks that are read meanwhile, that is up to 11 GB at 32 GiB.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use blstrs::Scalar;

use crate::assignment::synthesize_into;
use crate::buffer::Buffer;
use crate::chunk_sum::{ChunkSource, ChunkSums, work};
use crate::chunks::{Chunk, Scalars};
use crate::error::{ProveError, bad_parameters};
use crate::group::{Affine, G1, G2};
use crate::kernels::{Gpu, Kernels};
use crate::parameters::Parameters;
use crate::params_file::{ParamsFile, Query};
use crate::proof::{Proof, Randomisers, assemble};
use crate::quotient::{FFTS, quotient};
use crate::{Assignment, Block, Circuit, Density, Options, Signed};

/// The phases of a proof.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// Computing the witness.
    Synthesis,
    /// Computing the quotient polynomial h.
    Fft,
    /// Reading the points and multiplying them.
    Msm,
}

/// How to treat the copies of the last sector that fill a partition. The proof is the same either way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Padding {
    /// Sum the copies' points before the MSMs, which is faster.
    Merge,
    /// Treat the copies like other sectors, so that the proof takes as long as that of a full partition.
    Keep,
}

impl Padding {
    /// The number of blocks that remain.
    fn distinct(self, given: usize, circuit: &Circuit) -> usize {
        match self {
            Self::Merge => given,
            Self::Keep => circuit.blocks,
        }
    }
}

/// Proves one circuit. Between proofs it holds only resident points.
pub struct Prover {
    circuit: Circuit,
    density: Density,
    parameters: Parameters,
}

impl Prover {
    /// Checks that the `.params` file matches the circuit.
    pub fn open(path: &Path, circuit: Circuit, options: Options) -> Result<Self, ProveError> {
        Ok(Self {
            circuit,
            density: Density::of(&circuit),
            parameters: Parameters::open(path, circuit, options)?,
        })
    }

    /// The options that it was opened with.
    pub fn options(&self) -> Options {
        self.parameters.options
    }

    /// Proves the blocks, padded with the last one. The result depends only on the blocks, the parameters and the randomisers.
    ///
    /// `on_phase` is called when a phase starts. `on_progress` is called from any thread after each piece of work, including reads,
    /// with the finished permille of the FFTs and MSMs.
    pub fn prove(
        &self,
        blocks: &[Block<'_>],
        padding: Padding,
        randomisers: &Randomisers,
        on_phase: &mut dyn FnMut(Phase),
        on_progress: &(dyn Fn(usize) + Sync),
    ) -> Result<Proof, ProveError> {
        // A missing or truncated file must fail before the FFTs.
        let file = self.parameters.file()?;
        let log = self.circuit.log_domain() as usize;
        let total = ((FFTS * log) << log) + self.parameters.chunks.iter().map(work).sum::<usize>();
        let done = AtomicUsize::new(0);
        let advance =
            |work| on_progress((done.fetch_add(work, Ordering::Relaxed) + work) * 1000 / total);
        on_phase(Phase::Synthesis);
        let assignment = Assignment::new(&self.circuit, blocks)?;
        let sums = self.chunk_sums(
            None,
            padding.distinct(blocks.len(), &self.circuit),
            &advance,
        );
        self.run(sums, file, assignment, blocks, randomisers, on_phase)
    }

    /// Makes the same proof as [`Prover::prove`]. `assignment` must belong to `blocks`. The points must be in blst's form.
    ///
    /// `before_step` is called with the finished permille while no kernel runs, and may block. `on_activity` is called from any thread
    /// while parameters are read or the CPU repeats a chunk.
    #[expect(
        clippy::too_many_arguments,
        reason = "those of `prove`, the device and its witness"
    )]
    pub fn prove_on(
        &self,
        kernels: &mut dyn Kernels,
        assignment: Assignment,
        blocks: &[Block<'_>],
        padding: Padding,
        randomisers: &Randomisers,
        before_step: &mut dyn FnMut(usize),
        on_activity: &(dyn Fn() + Sync),
    ) -> Result<Proof, ProveError> {
        assert!(!self.options().arithmetic.has_ifma_form());
        let mut steps = 0;
        let before_step = &mut || {
            before_step(steps * 1000 / (FFTS + self.parameters.chunks.len()));
            steps += 1;
        };
        let gpu = Gpu {
            kernels,
            before_step,
        };
        let advance = |_| on_activity();
        let sums = self.chunk_sums(
            Some(gpu),
            padding.distinct(blocks.len(), &self.circuit),
            &advance,
        );
        let file = self.parameters.file()?;
        self.run(sums, file, assignment, blocks, randomisers, &mut |_| {})
    }

    fn chunk_sums<'a>(
        &'a self,
        gpu: Option<Gpu<'a>>,
        distinct: usize,
        advance: &'a (dyn Fn(usize) + Sync),
    ) -> ChunkSums<'a> {
        ChunkSums {
            circuit: &self.circuit,
            density: &self.density,
            arithmetic: self.options().arithmetic,
            memory: self.options().memory,
            gpu,
            distinct,
            advance,
            fault: None,
        }
    }

    fn run(
        &self,
        mut sums: ChunkSums<'_>,
        file: Option<Arc<ParamsFile>>,
        Assignment { rows, inputs }: Assignment,
        blocks: &[Block<'_>],
        randomisers: &Randomisers,
        on_phase: &mut dyn FnMut(Phase),
    ) -> Result<Proof, ProveError> {
        let (circuit, advance) = (&self.circuit, sums.advance);
        let inputs: Vec<Signed> = inputs.iter().map(Signed::from).collect();
        let (mut a, mut b, mut c) = (G1::infinity(), G2::infinity(), G1::infinity());
        on_phase(Phase::Fft);
        let (file, on_read) = (file.as_deref(), &|| advance(0));
        self.parameters.with_chunks(file, on_read, |ahead| {
            let write_c = |c: &mut [Scalar]| {
                synthesize_into(circuit, blocks, [&mut [], &mut [], c], &mut []).map(drop)
            };
            let mut values = quotient(rows, write_c, |values, fft| match &mut sums.gpu {
                Some(gpu) => gpu.fft(values, fft),
                None => {
                    sums.arithmetic.fft(values, fft, advance);
                    Ok(())
                }
            })?;
            on_phase(Phase::Msm);
            let reload = &|chunk: &Chunk| self.parameters.load(file, chunk, None, on_read);
            let source = &mut ChunkSource { ahead, reload };
            let is_on_cpu = sums.gpu.is_none();
            let chunks = &self.parameters.chunks;
            for span in chunks.chunk_by(|chunk, next| is_on_cpu && chunk.is_continued_by(next)) {
                let first = &span[0];
                if first.query == Query::L && first.points.start == 0 {
                    // The h query is done, so the private variables replace its coefficients.
                    values = Buffer::new::<Signed>(circuit.aux())?;
                    synthesize_into(circuit, blocks, Default::default(), values.view_mut())?;
                }
                let values = match first.scalars {
                    Scalars::Inputs => &inputs,
                    _ => values.view(),
                };
                match first.query {
                    Query::A => G1::add(&mut a, &sums.of::<G1>(span, source, values)?),
                    Query::BG2 => G2::add(&mut b, &sums.of::<G2>(span, source, values)?),
                    _ => G1::add(&mut c, &sums.of::<G1>(span, source, values)?),
                }
            }
            Ok::<(), ProveError>(())
        })?;
        let bytes = assemble(&self.parameters.key, a, b, c, randomisers);
        Ok(Proof {
            bytes: bytes.ok_or_else(|| bad_parameters("the proof has a point at infinity"))?,
            fault: sums.fault,
        })
    }
}
