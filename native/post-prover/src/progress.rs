//! Estimates how much of a proof is done. The unit of work is one value in one layer of an FFT.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use crate::Circuit;
use crate::chunks::{Chunk, Scalars};
use crate::params_file::Query;

/// The work of one term of the query h.
const QUOTIENT_TERM: usize = 300;
/// The work of one private variable in G1. It is less, because some variables are zero, one, or equal to others.
const VARIABLE_TERM: usize = 240;
/// How many times as much work a term is in G2.
const G2_FACTOR: usize = 3;
/// A merged copy of the last block costs one addition for each point, where an MSM spends one per window.
const PADDING_DIVISOR: usize = 12;
/// The work of synthesizing one constraint.
const ROW: usize = 80;

/// The finished share of one proof. It never goes back, even if work has to be repeated.
pub(crate) struct Progress<'a> {
    total: usize,
    done: AtomicUsize,
    most: AtomicUsize,
    report: &'a (dyn Fn(usize) + Sync),
}

impl<'a> Progress<'a> {
    /// `report` receives the permille of `total`.
    pub(crate) fn new(total: usize, report: &'a (dyn Fn(usize) + Sync)) -> Self {
        Self {
            total,
            done: AtomicUsize::new(0),
            most: AtomicUsize::new(0),
            report,
        }
    }

    /// Adds finished work, and reports. With no work, it only shows that the proof is alive.
    pub(crate) fn advance(&self, work: usize) {
        let done = self.done.fetch_add(work, Relaxed) + work;
        let most = self.most.fetch_max(done, Relaxed).max(done);
        (self.report)(most.min(self.total) * 1000 / self.total);
    }

    /// Forgets all work but `done`.
    pub(crate) fn rewind(&self, done: usize) {
        self.done.store(done, Relaxed);
    }
}

pub(crate) fn fft_work(circuit: &Circuit) -> usize {
    let log = circuit.log_domain() as usize;
    log << log
}

/// The work of synthesizing one block.
pub(crate) fn block_work(circuit: &Circuit) -> usize {
    circuit.block_rows() * ROW
}

/// The work of a chunk's MSM, if the blocks from `distinct` on are merged.
pub(crate) fn msm_work(chunk: &Chunk, distinct: usize) -> usize {
    let terms = chunk.points.len();
    let Scalars::Blocks(blocks) = &chunk.scalars else {
        return terms * QUOTIENT_TERM;
    };
    let padding = blocks.end - distinct.clamp(blocks.start, blocks.end);
    let merged = terms / blocks.len() * padding;
    let in_g1 = (terms - merged + merged / PADDING_DIVISOR) * VARIABLE_TERM;
    match chunk.query {
        Query::BG2 => in_g1 * G2_FACTOR,
        _ => in_g1,
    }
}
