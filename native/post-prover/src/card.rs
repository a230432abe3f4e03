//! A proof whose vectors stay on a GPU.
//!
//! Three things happen at once. Some threads synthesize sector blocks, and others read the parameter file. Each fills a small staging
//! buffer, and copies it to the card. Meanwhile the card decodes the points that have arrived, gathers their scalars, and multiplies.
//! The query h comes last, so the card can start as soon as the first blocks are there. The host holds no vector.

mod device;
mod layout;
mod memory;
mod points;
mod witness;

use blst::{blst_p1, blst_p2};
use blstrs::Scalar;

use crate::{Fft, ProveError};

pub(crate) use device::{Halt, with_card};
pub(crate) use layout::Layout;

/// The scalars in a staging buffer. That is room for three vectors of the largest sector block.
pub const STAGING_SCALARS: usize = 3 << 16;

/// An address in a card's memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(transparent)]
pub struct Address(pub usize);

impl Address {
    /// The address of an element, if an array of `T` starts here.
    pub(crate) fn at<T>(self, index: usize) -> Self {
        Self(self.0 + index * size_of::<T>())
    }
}

/// The group of some points.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Group {
    /// 96 bytes for each point.
    G1,
    /// 192 bytes for each point.
    G2,
}

/// Which scalars [`Card::gather`] takes. The source consists of rows, and the same columns are taken from each.
#[derive(Clone, Copy, Debug)]
pub struct Selection {
    /// A list of `u32`. `None` means the first `width` columns.
    pub columns: Option<Address>,
    /// The scalars taken from each row.
    pub width: usize,
    /// The number of rows.
    pub rows: usize,
    /// The scalars from the start of one row to that of the next. Zero repeats the first row.
    pub stride: usize,
}

/// The result of a call to a card. An error is the driver's message.
pub type CardResult<T = ()> = Result<T, String>;

/// A GPU that computes in its own memory. Scalars and decoded points are in blst's form.
///
/// Each call returns when the card has finished it. Other threads may stage and upload during any call.
pub trait Card: Sync {
    /// The memory that a proof may take now.
    fn free_bytes(&self) -> CardResult<usize>;
    /// The memory that an MSM of this many terms takes for itself.
    fn msm_bytes(&self, group: Group, count: usize) -> usize;
    /// The content is undefined.
    fn allocate(&self, bytes: usize) -> CardResult<Address>;
    /// Returns an allocation to the driver, together with the memory of all MSMs.
    fn release(&self, start: Address) -> CardResult;

    /// Lends `work` a buffer of [`STAGING_SCALARS`], from which uploads are fast.
    fn stage(
        &self,
        work: &mut dyn FnMut(&mut [Scalar]) -> Result<(), ProveError>,
    ) -> Result<(), ProveError>;
    /// Copies from the host.
    fn upload(&self, to: Address, bytes: &[u8]) -> CardResult;
    /// Copies to the host.
    fn download(&self, from: Address, bytes: &mut [u8]) -> CardResult;
    /// Fills with zeros.
    fn zero(&self, start: Address, bytes: usize) -> CardResult;

    /// Converts points in place from the encoding of the parameter file. If a coordinate is zero, it sets the `u32` at `found_zero`.
    fn decode(
        &self,
        group: Group,
        points: Address,
        count: usize,
        found_zero: Address,
    ) -> CardResult;
    /// Replaces the first of `rows` rows of points by the sum of all.
    fn sum_rows(&self, group: Group, points: Address, width: usize, rows: usize) -> CardResult;
    /// Copies the selected scalars, one after the other.
    fn gather(&self, to: Address, from: Address, selection: Selection) -> CardResult;
    /// product = a · b for each element. The product may replace `a`.
    fn multiply(&self, product: Address, a: Address, b: Address, count: usize) -> CardResult;
    /// a = (a - c) · factor for each element.
    fn subtract_and_scale(
        &self,
        a: Address,
        c: Address,
        factor: Scalar,
        count: usize,
    ) -> CardResult;
    /// Transforms in place. Input and output are in natural order.
    fn fft(&self, values: Address, log_size: u32, fft: Fft) -> CardResult;
    /// Σ scalar · point over at least one term.
    fn msm_g1(&self, points: Address, scalars: Address, count: usize) -> CardResult<blst_p1>;
    /// The same in G2.
    fn msm_g2(&self, points: Address, scalars: Address, count: usize) -> CardResult<blst_p2>;
}
