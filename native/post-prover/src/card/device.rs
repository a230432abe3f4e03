//! Directs the card during a proof, and waits for the threads that supply it.

use std::borrow::Cow;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::thread::{self, Scope};
use std::time::{Duration, Instant};

use blstrs::Scalar;
use rayon::prelude::*;

use super::layout::Layout;
use super::memory::CardMemory;
use super::points::{Arrival, PointFeed};
use super::witness::{Outputs, Synthesis};
use super::{Address, Card, CardResult, Selection};
use crate::buffer::{Buffer, bytes_mut};
use crate::chunks::{Chunk, Scalars, span_values};
use crate::device::{Device, Proving};
use crate::kernels::{CardUse, OnGpu, Turns};
use crate::progress::{fft_work, msm_work};
use crate::{Fft, ProveError, Signed};

/// How often a proof that waits for the disk or the synthesis checks whether it must give way.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// Why a proof has left the card.
pub(crate) enum Halt {
    Failed(ProveError),
    /// Another proof needs the card.
    GaveWay,
}

impl From<ProveError> for Halt {
    fn from(error: ProveError) -> Self {
        Self::Failed(error)
    }
}

pub(crate) struct OnCard<'s, 'e> {
    scope: &'s Scope<'s, 'e>,
    card: &'s dyn Card,
    turns: &'s dyn Turns,
    proving: &'s Proving<'s>,
    memory: &'s CardMemory<'s>,
    part_bytes_max: usize,
    arrivals: Receiver<Result<Arrival, ProveError>>,
    /// The latest pass.
    synthesis: Option<Synthesis>,
    has_ended: &'s AtomicBool,
    busy: Duration,
}

/// Calls `work` with a device that expects these chunks in this order. When it returns, the proof holds nothing on the card.
pub(crate) fn with_card(
    (card, turns): (&dyn Card, &dyn Turns),
    layout: &Layout,
    proving: &Proving<'_>,
    chunks: &[&Chunk],
    used: &mut CardUse,
    work: impl FnOnce(&mut OnCard<'_, '_>) -> Result<(), Halt>,
) -> Result<(), Halt> {
    let free_bytes = || card.free_bytes().map_err(ProveError::Device);
    let free_before = free_bytes()?;
    let memory = &CardMemory::allocate(card, layout, proving)?;
    let has_ended = &AtomicBool::new(false);
    let feed = PointFeed {
        card,
        proving,
        places: memory.points,
        part_bytes_max: layout.part_bytes_max,
        has_ended,
    };
    thread::scope(|scope| {
        let (sender, arrivals) = sync_channel(0);
        scope.spawn(move || feed.run(chunks, &sender));
        let mut device = OnCard {
            scope,
            card,
            turns,
            proving,
            memory,
            part_bytes_max: layout.part_bytes_max,
            arrivals,
            synthesis: None,
            has_ended,
            busy: Duration::ZERO,
        };
        let result = work(&mut device);
        used.busy += device.busy;
        result
    })?;
    used.peak_bytes = Some(free_before.saturating_sub(free_bytes()?));
    used.vectors = layout.vectors;
    Ok(())
}

impl Drop for OnCard<'_, '_> {
    fn drop(&mut self) {
        self.has_ended.store(true, Relaxed);
    }
}

impl OnCard<'_, '_> {
    /// Runs one step on the card, unless another proof needs it.
    fn step<T>(&mut self, work: impl FnOnce(&dyn Card) -> CardResult<T>) -> Result<T, Halt> {
        if self.turns.must_give_way() {
            return Err(Halt::GaveWay);
        }
        let start = Instant::now();
        let result = work(self.card);
        self.busy += start.elapsed();
        Ok(result.map_err(ProveError::Device)?)
    }

    fn domain(&self) -> usize {
        1 << self.proving.circuit.log_domain()
    }

    fn has_three_vectors(&self) -> bool {
        self.memory.vectors.len() == 3
    }

    /// The previous pass must be complete.
    fn start_synthesis(&mut self, rows: [Option<Address>; 3], variables: Option<Address>) {
        assert!(self.synthesis.as_ref().is_none_or(|pass| pass.is_complete));
        let (card, outputs) = (self.card, Outputs { rows, variables });
        let pass = Synthesis::start(self.scope, card, self.proving, outputs, self.has_ended);
        self.synthesis = Some(pass);
    }

    fn rows_a_and_b(&self) -> [Option<Address>; 3] {
        let vectors = &self.memory.vectors;
        [Some(vectors[0]), Some(vectors[1]), None]
    }

    /// Waits until the latest pass has written the first `count` blocks. With all blocks, it completes the pass.
    fn await_blocks(&mut self, count: usize) -> Result<(), Halt> {
        let mut pass = self.synthesis.take().expect("a pass has started");
        while !pass.has_blocks(count) {
            pass.record(receive(&pass.written, self.turns)?);
        }
        if count >= self.proving.distinct && !pass.is_complete {
            let (circuit, inputs) = (self.proving.circuit, self.memory.inputs);
            self.step(|card| pass.complete(card, circuit, inputs))?;
        }
        self.synthesis = Some(pass);
        Ok(())
    }

    /// Waits for the variables of the first `count` blocks. A card with room for A and B gets them in the same pass.
    fn await_variables(&mut self, count: usize) -> Result<(), Halt> {
        if self.synthesis.is_none() {
            let rows = self.has_three_vectors().then(|| self.rows_a_and_b());
            self.start_synthesis(rows.unwrap_or_default(), Some(self.memory.variables()));
        }
        self.await_blocks(count)
    }

    /// The vector that has a chunk's [values](Chunk::values).
    fn vector_of(&self, chunk: &Chunk) -> Address {
        match chunk.scalars {
            Scalars::Quotient => self.memory.vectors[0],
            Scalars::Inputs => self.memory.inputs,
            Scalars::Blocks(_) => self.memory.variables(),
        }
    }

    fn part_sum<P: OnGpu>(&mut self, part: &Chunk) -> Result<P::Sum, Halt> {
        match &part.scalars {
            Scalars::Quotient => {}
            Scalars::Inputs => self.await_variables(self.proving.circuit.blocks)?,
            Scalars::Blocks(blocks) => self.await_variables(blocks.end)?,
        }
        let Arrival { points, is_decoded } = receive(&self.arrivals, self.turns)?;
        let (proving, memory, group) = (self.proving, self.memory, part.query.group());
        let first_value = part.values(proving.circuit).start;
        let mut scalars = self.vector_of(part).at::<Scalar>(first_value);
        self.step(|card| {
            let mut count = part.points.len();
            if !is_decoded {
                card.decode(group, points, count, memory.found_zero)?;
            }
            if let Scalars::Blocks(blocks) = &part.scalars {
                let width = count / blocks.len();
                // Equal blocks have equal scalars, so their points are added first.
                let copies = part.copies_from(proving.distinct);
                let rows = blocks.len() - copies;
                if copies > 0 {
                    card.sum_rows(group, points.at::<P>((rows - 1) * width), width, copies + 1)?;
                }
                count = rows * width;
                if let Some(columns) = memory.offsets_of(part.query) {
                    let selection = Selection {
                        columns: Some(columns),
                        width,
                        rows,
                        stride: proving.circuit.block_aux(),
                    };
                    card.gather(memory.gathered, scalars, selection)?;
                    scalars = memory.gathered;
                }
            }
            P::msm_on_card(card, points, scalars, count)
        })
    }
}

fn receive<T>(receiver: &Receiver<Result<T, ProveError>>, turns: &dyn Turns) -> Result<T, Halt> {
    while !turns.must_give_way() {
        match receiver.recv_timeout(CHECK_INTERVAL) {
            Ok(result) => return Ok(result?),
            Err(RecvTimeoutError::Disconnected) => panic!("a thread of the proof has panicked"),
            Err(RecvTimeoutError::Timeout) => {}
        }
    }
    Err(Halt::GaveWay)
}

impl Device for OnCard<'_, '_> {
    type Vector = Address;
    type Error = Halt;

    fn name(&self) -> String {
        "the GPU".to_string()
    }

    fn rows(&mut self) -> Result<[Address; 2], Halt> {
        if self.synthesis.is_none() || !self.has_three_vectors() {
            self.start_synthesis(self.rows_a_and_b(), None);
        }
        self.await_blocks(self.proving.circuit.blocks)?;
        let (a, b) = (self.memory.vectors[0], self.memory.vectors[1]);
        if let Some(&c) = self.memory.vectors.get(2) {
            // Each constraint says that A · B = C.
            let count = self.domain();
            self.step(|card| card.multiply(c, a, b, count))?;
        }
        Ok([a, b])
    }

    fn row_c(&mut self, spent: Address) -> Result<Address, Halt> {
        if let Some(&c) = self.memory.vectors.get(2) {
            return Ok(c);
        }
        self.start_synthesis([None, None, Some(spent)], None);
        self.await_blocks(self.proving.circuit.blocks)?;
        Ok(spent)
    }

    fn fft(&mut self, values: &mut Address, fft: Fft) -> Result<(), Halt> {
        let circuit = self.proving.circuit;
        self.step(|card| card.fft(*values, circuit.log_domain(), fft))?;
        self.proving.progress.advance(fft_work(circuit));
        Ok(())
    }

    fn multiply(&mut self, a: &mut Address, b: &Address) -> Result<(), Halt> {
        let count = self.domain();
        self.step(|card| card.multiply(*a, *a, *b, count))
    }

    fn set_quotient(&mut self, a: Address, c: Address, factor: Scalar) -> Result<(), Halt> {
        let count = self.domain();
        self.step(|card| card.subtract_and_scale(a, c, factor, count))
    }

    fn msm<P: OnGpu>(&mut self, span: &[Chunk]) -> Result<Option<P::Sum>, Halt> {
        let (card, flag) = (self.card, self.memory.found_zero);
        let mut found_zero = [0; size_of::<u32>()];
        card.zero(flag, found_zero.len())
            .map_err(ProveError::Device)?;
        let mut sum = P::infinity();
        for chunk in span {
            for part in chunk.parts(self.part_bytes_max) {
                P::add(&mut sum, &self.part_sum::<P>(&part)?);
                let work = msm_work(&part, self.proving.distinct);
                self.proving.progress.advance(work);
            }
        }
        // An MSM takes a point of zeros for the point at infinity. So a hole in the file would leave the sum on the curve.
        card.download(flag, &mut found_zero)
            .map_err(ProveError::Device)?;
        Ok((found_zero == [0; size_of::<u32>()]).then_some(sum))
    }

    fn values(&self, span: &[Chunk]) -> Result<Cow<'_, [Signed]>, ProveError> {
        let range = span_values(span, self.proving.circuit);
        let mut scalars = Buffer::new::<Scalar>(range.len())?;
        let from = self.vector_of(&span[0]).at::<Scalar>(range.start);
        let downloaded = self
            .card
            .download(from, bytes_mut(scalars.view_mut::<Scalar>()));
        downloaded.map_err(ProveError::Device)?;
        let values = scalars.view::<Scalar>().par_iter().map(Signed::from);
        Ok(Cow::Owned(values.collect()))
    }
}
