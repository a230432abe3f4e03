//! What a proof needs from the hardware that computes it. [`crate::host`] and [`crate::card`] implement it.

use std::borrow::Cow;

use blstrs::Scalar;

use crate::chunks::Chunk;
use crate::kernels::OnGpu;
use crate::parameters::{Loaded, Parameters};
use crate::params_file::ParamsFile;
use crate::progress::Progress;
use crate::{Block, Circuit, Density, Fft, ProveError, Signed};

/// What all devices share during one proof.
pub(crate) struct Proving<'a> {
    pub(crate) circuit: &'a Circuit,
    pub(crate) density: &'a Density,
    pub(crate) parameters: &'a Parameters,
    /// `None` if all points are kept in memory.
    pub(crate) file: Option<&'a ParamsFile>,
    pub(crate) blocks: &'a [Block<'a>],
    /// The number of blocks before the padding that may be merged.
    pub(crate) distinct: usize,
    pub(crate) progress: &'a Progress<'a>,
}

impl Proving<'_> {
    /// Reads and decodes a chunk on the host.
    pub(crate) fn load(&self, chunk: &Chunk) -> Loaded {
        let on_read = &|| self.progress.advance(0);
        self.parameters.load(self.file, chunk, None, on_read)
    }
}

/// Holds the witness of one proof, and computes with it.
///
/// A span is a run of chunks that the device sums at once. The device is made for a list of spans, and gets them in that order.
pub(crate) trait Device {
    /// One value for each element of the FFT domain.
    type Vector;
    type Error: From<ProveError>;

    /// Names the device in the report of a wrong sum.
    fn name(&self) -> String;

    /// The values of A and B in each constraint.
    fn rows(&mut self) -> Result<[Self::Vector; 2], Self::Error>;
    /// The values of C. `spent` is B's vector, whose memory the device may reuse.
    fn row_c(&mut self, spent: Self::Vector) -> Result<Self::Vector, Self::Error>;
    fn fft(&mut self, values: &mut Self::Vector, fft: Fft) -> Result<(), Self::Error>;
    /// a = a · b for each element.
    fn multiply(&mut self, a: &mut Self::Vector, b: &Self::Vector) -> Result<(), Self::Error>;
    /// Keeps (a - c) · factor as the scalars of the query h.
    fn set_quotient(
        &mut self,
        a: Self::Vector,
        c: Self::Vector,
        factor: Scalar,
    ) -> Result<(), Self::Error>;

    /// Σ scalar · point over a span. `None` if the device has met a point that cannot be valid.
    fn msm<P: OnGpu>(&mut self, span: &[Chunk]) -> Result<Option<P::Sum>, Self::Error>;
    /// The [values](Chunk::values) of the span that was summed last, so that the host can repeat its MSM.
    fn values(&self, span: &[Chunk]) -> Result<Cow<'_, [Signed]>, ProveError>;
}
