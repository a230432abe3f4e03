//! The witness of a statement: private variables, public inputs, and the values of A, B and C in each constraint (row).

use blstrs::Scalar;
use ff::Field;
use rayon::prelude::*;

use crate::circuit::assert_rounds;
use crate::synthesis::{Block, synthesize};
use crate::trace::{Trace, Variables};
use crate::{Circuit, ProveError, Signed};

/// Synthesizes the blocks in parallel, pads them with the last one, and returns the public inputs.
///
/// `rows` receives the values of A, B and C, and `aux` the private variables. Pass an empty slice for an output that is not needed.
pub(crate) fn synthesize_into(
    circuit: &Circuit,
    blocks: &[Block<'_>],
    mut rows: [&mut [Scalar]; 3],
    aux: &mut [Signed],
    on_block: &(dyn Fn() + Sync),
) -> Result<Vec<Scalar>, ProveError> {
    let mut inputs = vec![Scalar::ONE; circuit.inputs()];
    let [mut a, mut b, mut c] = rows
        .each_mut()
        .map(|values| values.chunks_mut(circuit.block_rows()));
    let mut variables = aux.chunks_mut(circuit.block_aux());
    let traces: Vec<_> = inputs[1..]
        .chunks_mut(circuit.block_inputs())
        .map(|inputs| {
            let [a, b, c] = [a.next(), b.next(), c.next()].map(Option::unwrap_or_default);
            let variables = Variables::Signed(variables.next().unwrap_or_default());
            Trace::new(a, b, c, variables, inputs)
        })
        .collect();
    blocks
        .par_iter()
        .zip(traces)
        .try_for_each(|(block, trace)| synthesize(block, trace).map(|()| on_block()))?;

    pad(&mut inputs[1..], circuit.block_inputs(), blocks.len());
    if !aux.is_empty() {
        pad(aux, circuit.block_aux(), blocks.len());
    }
    let end = circuit.blocks * circuit.block_rows();
    for values in rows.iter_mut().filter(|values| !values.is_empty()) {
        pad(&mut values[..end], circuit.block_rows(), blocks.len());
        let tail = values[end..].par_chunks_mut(circuit.block_rows());
        tail.for_each(|rows| rows.fill(Scalar::ZERO));
    }
    // bellperson appends the constraint input · 0 = 0 for each public input.
    if !rows[0].is_empty() {
        rows[0][end..end + inputs.len()].copy_from_slice(&inputs);
    }
    Ok(inputs)
}

/// The blocks must pass this before any synthesis.
pub(crate) fn check_shape(circuit: &Circuit, blocks: &[Block<'_>]) -> Result<(), ProveError> {
    assert_rounds();
    let Circuit {
        blocks: count,
        challenges,
        shape,
    } = *circuit;
    let levels = circuit.oct_levels() + usize::from(shape.top);
    let fits = |block: &Block<'_>| {
        block.inclusions.len() == challenges
            && block.inclusions.iter().all(|inclusion| {
                inclusion.levels.len() == levels
                    && inclusion
                        .levels
                        .iter()
                        .enumerate()
                        .all(|(position, level)| {
                            let binary = shape.top && position == levels - 1;
                            let siblings = if binary { 1 } else { 7 };
                            level.siblings.len() == siblings && level.index <= siblings
                        })
            })
    };
    if blocks.is_empty() || blocks.len() > count || !blocks.iter().all(fits) {
        return Err(ProveError::Blocks);
    }
    Ok(())
}

/// Fills the remaining blocks with copies of the last given one.
fn pad<T: Copy + Send + Sync>(values: &mut [T], block: usize, given: usize) {
    let (written, rest) = values.split_at_mut(given * block);
    let last = &written[(given - 1) * block..];
    rest.par_chunks_mut(block)
        .for_each(|place| place.copy_from_slice(last));
}
