//! Synthesizes sector blocks into vectors on the card.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, channel};
use std::thread::Scope;

use blstrs::Scalar;
use ff::Field;

use super::{Address, Card, CardResult, Selection};
use crate::buffer::bytes;
use crate::device::Proving;
use crate::read_ahead::for_each_piece;
use crate::synthesis::synthesize;
use crate::trace::{Trace, Variables};
use crate::{Circuit, ProveError};

/// Each thread takes a staging buffer. This many synthesize faster than any card multiplies.
const THREADS_MAX: usize = 32;

/// The vectors that a synthesis writes, at most three.
#[derive(Clone, Copy, Default)]
pub(super) struct Outputs {
    /// The values of A, B and C.
    pub(super) rows: [Option<Address>; 3],
    pub(super) variables: Option<Address>,
}

impl Outputs {
    /// Each vector, with the number of its values in one block.
    fn with_widths(self, circuit: &Circuit) -> [(Option<Address>, usize); 4] {
        let [a, b, c] = self.rows.map(|vector| (vector, circuit.block_rows()));
        [a, b, c, (self.variables, circuit.block_aux())]
    }
}

/// A block that is on the card.
pub(super) struct Written {
    index: usize,
    inputs: Vec<Scalar>,
}

/// One pass over the blocks, which other threads make.
pub(super) struct Synthesis {
    outputs: Outputs,
    /// Yields each block once, or an error.
    pub(super) written: Receiver<Result<Written, ProveError>>,
    /// The public inputs of each distinct block that is on the card.
    inputs: Vec<Option<Vec<Scalar>>>,
    /// The padding and the rows behind the blocks are written too.
    pub(super) is_complete: bool,
}

impl Synthesis {
    /// Starts the blocks in order. It skips the remaining ones once `has_ended` is set.
    pub(super) fn start<'s>(
        scope: &'s Scope<'s, '_>,
        card: &'s dyn Card,
        proving: &'s Proving<'s>,
        outputs: Outputs,
        has_ended: &'s AtomicBool,
    ) -> Self {
        let (sender, written) = channel();
        scope.spawn(move || {
            let threads = rayon::current_num_threads().min(THREADS_MAX);
            let result = for_each_piece(threads, 0..proving.distinct, |index| {
                if !has_ended.load(Relaxed) {
                    let _ = sender.send(Ok(write_block(card, proving, outputs, index)?));
                }
                Ok(())
            });
            if let Err(error) = result {
                let _ = sender.send(Err(error));
            }
        });
        Self {
            outputs,
            written,
            inputs: vec![None; proving.distinct],
            is_complete: false,
        }
    }

    pub(super) fn record(&mut self, Written { index, inputs }: Written) {
        self.inputs[index] = Some(inputs);
    }

    /// Whether the first `count` blocks are on the card, as far as they are not padding.
    pub(super) fn has_blocks(&self, count: usize) -> bool {
        self.inputs.iter().take(count).all(Option::is_some)
    }

    /// Once all distinct blocks are there, writes the rest of each vector, and the public inputs to `inputs`.
    pub(super) fn complete(
        &mut self,
        card: &dyn Card,
        circuit: &Circuit,
        inputs: Address,
    ) -> CardResult {
        let last = self.inputs.len() - 1;
        for (vector, width) in self.outputs.with_widths(circuit) {
            if let Some(vector) = vector
                && last + 1 < circuit.blocks
            {
                let copies = Selection {
                    columns: None,
                    width,
                    rows: circuit.blocks - last - 1,
                    stride: 0,
                };
                let from = vector.at::<Scalar>(last * width);
                card.gather(from.at::<Scalar>(width), from, copies)?;
            }
        }
        let end = circuit.blocks * circuit.block_rows();
        let tail_bytes = ((1 << circuit.log_domain()) - end) * size_of::<Scalar>();
        for vector in self.outputs.rows.into_iter().flatten() {
            card.zero(vector.at::<Scalar>(end), tail_bytes)?;
        }
        let mut public = vec![Scalar::ONE];
        for index in 0..circuit.blocks {
            public.extend(self.inputs[index.min(last)].iter().flatten());
        }
        card.upload(inputs, bytes(&public))?;
        // bellperson appends the constraint input · 0 = 0 for each public input.
        if let Some(a) = self.outputs.rows[0] {
            card.upload(a.at::<Scalar>(end), bytes(&public))?;
        }
        self.is_complete = true;
        Ok(())
    }
}

fn write_block(
    card: &dyn Card,
    proving: &Proving<'_>,
    outputs: Outputs,
    index: usize,
) -> Result<Written, ProveError> {
    // Padding that is not merged is synthesized like any other block.
    let block = &proving.blocks[index.min(proving.blocks.len() - 1)];
    let vectors = outputs.with_widths(proving.circuit);
    let mut inputs = vec![Scalar::ZERO; proving.circuit.block_inputs()];
    card.stage(&mut |mut staging| {
        let [a, b, c, variables] = vectors.map(|(vector, width)| {
            let part = staging.split_off_mut(..vector.map_or(0, |_| width));
            part.expect("a block fits into a staging buffer")
        });
        let trace = Trace::new(a, b, c, Variables::Montgomery(variables), &mut inputs);
        synthesize(block, trace)?;
        for ((vector, width), values) in vectors.into_iter().zip([a, b, c, variables]) {
            if let Some(vector) = vector {
                let uploaded = card.upload(vector.at::<Scalar>(index * width), bytes(values));
                uploaded.map_err(ProveError::Device)?;
            }
        }
        Ok(())
    })?;
    proving.progress.advance(0);
    Ok(Written { index, inputs })
}
