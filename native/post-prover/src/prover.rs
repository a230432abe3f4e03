//! One Groth16 proof on a CPU or a GPU: chooses the device, and assembles the final three points.

use std::path::Path;
use std::slice;

use crate::assignment::check_shape;
use crate::card::{Halt, Layout, with_card};
use crate::chunks::{Chunk, Scalars};
use crate::device::Proving;
use crate::error::ProveError;
use crate::host::{Host, LATER_SYNTHESES};
use crate::kernels::{CardUse, Gpu, GpuCalls, Turns};
use crate::parameters::Parameters;
use crate::progress::{Progress, block_work, fft_work, msm_work};
use crate::proof::{Proof, Randomisers};
use crate::quotient::FFTS;
use crate::sums::Sums;
use crate::{Block, Card, Circuit, Density, Options};

/// A proof that gives way loses its vectors on the card. If it is interrupted this many times in a row before it has finished a chunk,
/// it moves them to the host, where they survive.
const FRUITLESS_TURNS_MAX: usize = 2;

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
    /// with the finished permille of what follows the first synthesis.
    pub fn prove(
        &self,
        blocks: &[Block<'_>],
        padding: Padding,
        randomisers: &Randomisers,
        on_phase: &mut dyn FnMut(Phase),
        on_progress: &(dyn Fn(usize) + Sync),
    ) -> Result<Proof, ProveError> {
        let synthesis_work = LATER_SYNTHESES * blocks.len() * block_work(&self.circuit);
        let sums = self.sums(
            blocks,
            padding,
            synthesis_work,
            on_progress,
            |proving, sums| {
                on_phase(Phase::Synthesis);
                let spans = Vec::from_iter(self.parameters.chunks.chunk_by(Chunk::is_continued_by));
                sum_on_host(proving, &spans, None, sums, on_phase)
            },
        )?;
        sums.into_proof(&self.parameters.key, randomisers, None)
    }

    /// Makes the same proof as [`Prover::prove`]. The points must be in blst's form, and `on_progress` must not block.
    pub fn prove_on(
        &self,
        gpu: Gpu<'_>,
        blocks: &[Block<'_>],
        padding: Padding,
        randomisers: &Randomisers,
        on_progress: &(dyn Fn(usize) + Sync),
    ) -> Result<Proof, ProveError> {
        assert!(!self.options().arithmetic.has_ifma_form());
        let mut used = CardUse::default();
        let sums = self.sums(blocks, padding, 0, on_progress, |proving, sums| {
            if let Some(card) = gpu.card {
                sum_on_card(proving, card, gpu.turns, sums, &mut used)?;
            }
            let calls = &mut GpuCalls {
                kernels: gpu.kernels,
                turns: gpu.turns,
                busy: &mut used.busy,
            };
            let spans = Vec::from_iter(sums.pending(proving).map(slice::from_ref));
            sum_on_host(proving, &spans, Some(calls), sums, &mut |_| {})
        })?;
        sums.into_proof(&self.parameters.key, randomisers, Some(used))
    }

    /// Checks the input, and lets `add_all` compute the sums.
    fn sums(
        &self,
        blocks: &[Block<'_>],
        padding: Padding,
        synthesis_work: usize,
        on_progress: &(dyn Fn(usize) + Sync),
        add_all: impl FnOnce(&Proving<'_>, &mut Sums) -> Result<(), ProveError>,
    ) -> Result<Sums, ProveError> {
        // A missing or truncated file must fail before any work.
        let file = self.parameters.file()?;
        check_shape(&self.circuit, blocks)?;
        let distinct = padding.distinct(blocks.len(), &self.circuit);
        let chunks = &self.parameters.chunks;
        let msms: usize = chunks.iter().map(|chunk| msm_work(chunk, distinct)).sum();
        let total = synthesis_work + FFTS * fft_work(&self.circuit) + msms;
        let proving = Proving {
            circuit: &self.circuit,
            density: &self.density,
            parameters: &self.parameters,
            file: file.as_deref(),
            blocks,
            distinct,
            progress: &Progress::new(total, on_progress),
        };
        let mut sums = Sums::new(chunks.len());
        add_all(&proving, &mut sums)?;
        Ok(sums)
    }
}

fn sum_on_host(
    proving: &Proving<'_>,
    spans: &[&[Chunk]],
    gpu: Option<&mut GpuCalls<'_>>,
    sums: &mut Sums,
    on_phase: &mut dyn FnMut(Phase),
) -> Result<(), ProveError> {
    let chunks = Vec::from_iter(spans.iter().copied().flatten());
    let on_read = &|| proving.progress.advance(0);
    let parameters = proving.parameters;
    parameters.with_chunks(proving.file, &chunks, on_read, |points| {
        sums.add(
            &mut Host::new(proving, points, gpu),
            proving,
            spans,
            on_phase,
        )
    })
}

/// Sums all chunks with the vectors on the card. It leaves chunks to the host if the card lacks room, or is needed too often.
fn sum_on_card(
    proving: &Proving<'_>,
    card: &dyn Card,
    turns: &dyn Turns,
    sums: &mut Sums,
    used: &mut CardUse,
) -> Result<(), ProveError> {
    let mut fruitless_turns = 0;
    while fruitless_turns < FRUITLESS_TURNS_MAX {
        turns.wait_for_turn();
        let free_bytes = card.free_bytes().map_err(ProveError::Device)?;
        let Some(layout) = Layout::choose(card, proving, free_bytes) else {
            break;
        };
        // The card takes the chunks in the order in which their scalars become known.
        let mut chunks = Vec::from_iter(sums.pending(proving));
        chunks.sort_by_key(|chunk| match &chunk.scalars {
            Scalars::Blocks(blocks) => (0, blocks.end),
            Scalars::Inputs => (1, 0),
            Scalars::Quotient => (2, 0),
        });
        let spans = Vec::from_iter(chunks.iter().copied().map(slice::from_ref));
        let result = with_card((card, turns), &layout, proving, &chunks, used, |device| {
            sums.add(device, proving, &spans, &mut |_| {})
        });
        match result {
            Ok(()) => return Ok(()),
            Err(Halt::Failed(error)) => return Err(error),
            Err(Halt::GaveWay) => proving.progress.rewind(sums.finished_work(proving)),
        }
        let has_advanced = sums.pending(proving).count() < chunks.len();
        fruitless_turns = if has_advanced { 0 } else { fruitless_turns + 1 };
    }
    // The host synthesizes for seconds before it needs the card.
    turns.end_turn();
    Ok(())
}
