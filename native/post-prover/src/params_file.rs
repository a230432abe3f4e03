//! Reads a Groth16 `.params` file.
//!
//! The file holds the verifying key and then five queries. Each query is a big-endian u32 count followed by uncompressed points.
//! There is no subgroup check: the published digest covers that, and the caller verifies every proof.

use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;

use blst::{blst_fp, blst_fp_from_uint64, blst_fp_mul};
use memmap2::{Mmap, MmapOptions};

use crate::buffer::{Buffer, Pod, bytes_mut};
use crate::error::{ProveError, bad_parameters};
use crate::group::{Affine, G1, G2};
use crate::read_ahead::{for_each_piece, readers};
use crate::{Arithmetic, Circuit, Group, base_field, ifma};

const G1_BYTES: usize = size_of::<G1>();
const G2_BYTES: usize = size_of::<G2>();

/// The verifying key starts with alpha_g1, beta_g1, beta_g2, gamma_g2, delta_g1 and delta_g2. One point per public input follows.
const KEY_FIXED: usize = 3 * G1_BYTES + 3 * G2_BYTES;

/// Size of one read. Each read reports progress, so that a slow mount does not look like a hung proof.
const READ_BYTES: usize = 2 << 20;

/// The vectors of points, in file order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Query {
    H,
    L,
    A,
    BG1,
    BG2,
}

impl Query {
    const ALL: [Self; 5] = [Self::H, Self::L, Self::A, Self::BG1, Self::BG2];

    pub(crate) fn group(self) -> Group {
        match self {
            Self::BG2 => Group::G2,
            _ => Group::G1,
        }
    }

    pub(crate) fn point_bytes(self) -> usize {
        match self {
            Self::BG2 => G2_BYTES,
            _ => G1_BYTES,
        }
    }
}

/// The points of the verifying key that the prover needs, in blst's form.
pub(crate) struct Key {
    pub(crate) alpha_g1: G1,
    pub(crate) beta_g2: G2,
    pub(crate) delta_g2: G2,
}

/// An open file whose length and counts match the circuit.
pub(crate) struct ParamsFile {
    file: File,
    /// Offset of each query's first point.
    starts: [usize; 5],
}

impl ParamsFile {
    pub(crate) fn open(path: &Path, circuit: &Circuit) -> Result<Self, ProveError> {
        let file = File::open(path)?;
        let counts = circuit.parameter_counts();
        let mut end = KEY_FIXED + 4 + G1_BYTES * circuit.inputs();
        let starts = Query::ALL.map(|query| {
            let start = end + 4;
            end = start + counts[query as usize] * query.point_bytes();
            start
        });
        let found = file.metadata()?.len();
        if found != end as u64 {
            return Err(bad_parameters(format!(
                "the file has {found} bytes instead of {end}: it is truncated or made for another circuit"
            )));
        }
        let inputs = (KEY_FIXED + 4, circuit.inputs());
        for (start, expected) in starts.into_iter().zip(counts).chain([inputs]) {
            let mut count = [0; 4];
            file.read_exact_at(&mut count, start as u64 - 4)?;
            if u32::from_be_bytes(count) as usize != expected {
                return Err(bad_parameters("the point counts do not match the circuit"));
            }
        }
        Ok(Self { file, starts })
    }

    pub(crate) fn key(&self) -> Result<Key, ProveError> {
        Ok(Key {
            alpha_g1: self.key_point(0)?,
            beta_g2: self.key_point(2 * G1_BYTES)?,
            delta_g2: self.key_point(KEY_FIXED - G2_BYTES)?,
        })
    }

    fn key_point<P: Affine + Pod>(&self, offset: usize) -> Result<P, ProveError> {
        let mut points = [P::ZERO];
        self.read_at(offset, &mut points, Arithmetic::Plain, &|| {})?;
        let point = Some(points[0]).filter(P::is_on_curve);
        point.ok_or_else(|| bad_parameters("a point of the verifying key is not on the curve"))
    }

    /// Reads and decodes points of a query, if possible into the memory of `spent`.
    pub(crate) fn read<P: Affine + Pod>(
        &self,
        query: Query,
        points: &Range<usize>,
        spent: Option<Buffer>,
        arithmetic: Arithmetic,
        on_read: &(dyn Fn() + Sync),
    ) -> Result<Buffer, ProveError> {
        let mut buffer = Buffer::reusing::<P>(spent, points.len())?;
        let offset = self.offset(query, points);
        self.read_at::<P>(offset, buffer.view_mut(), arithmetic, on_read)?;
        Ok(buffer)
    }

    /// Reads the bytes of these points from `start` on, without decoding them.
    pub(crate) fn read_encoded(
        &self,
        query: Query,
        points: &Range<usize>,
        start: usize,
        bytes: &mut [u8],
    ) -> Result<(), ProveError> {
        let offset = self.offset(query, points) + start;
        Ok(self.file.read_exact_at(bytes, offset as u64)?)
    }

    /// Keeps the pages of these points in the page cache, which all processes share, until the result is dropped.
    ///
    /// The pages are locked if `RLIMIT_MEMLOCK` allows it. Otherwise the kernel may evict them, and the next proof reads the disk.
    pub(crate) fn pin(&self, query: Query, points: &Range<usize>) -> Option<Mmap> {
        let mut options = MmapOptions::new();
        options.offset(self.offset(query, points) as u64);
        options.len(points.len() * query.point_bytes()).populate();
        // SAFETY: nothing reads through the mapping, so a truncated file or a failing disk cannot raise SIGBUS.
        let pages = unsafe { options.map(&self.file) }.ok()?;
        let _ = pages.lock();
        Some(pages)
    }

    fn offset(&self, query: Query, points: &Range<usize>) -> usize {
        self.starts[query as usize] + points.start * query.point_bytes()
    }

    fn read_at<P: Affine + Pod>(
        &self,
        offset: usize,
        points: &mut [P],
        arithmetic: Arithmetic,
        on_read: &(dyn Fn() + Sync),
    ) -> Result<(), ProveError> {
        let piece = READ_BYTES / size_of::<P>();
        let pieces = points.chunks_mut(piece).enumerate();
        for_each_piece(readers(), pieces, |(index, points)| {
            let offset = offset + index * piece * size_of::<P>();
            self.file.read_exact_at(bytes_mut(points), offset as u64)?;
            on_read();
            decode(points, arithmetic)
        })
    }
}

/// Converts points in place from the file's encoding to the Montgomery form of `arithmetic`, with one multiplication per element.
///
/// Elements are big-endian, and G2 stores the imaginary part first. No parameter is the point at infinity, so its flag is an error.
/// The caller checks the curve equation.
fn decode<P: Affine>(points: &mut [P], arithmetic: Arithmetic) -> Result<(), ProveError> {
    // A Montgomery multiplication by R^2 converts into Montgomery form.
    let mut factor = blst_fp::default();
    // SAFETY: blst reads six words.
    unsafe { blst_fp_from_uint64(&mut factor, base_field::ONE.l.as_ptr()) };
    if arithmetic.has_ifma_form() {
        ifma::import(&mut factor.l);
    }
    for point in points {
        if *point == P::ZERO {
            return Err(bad_parameters("a point is all zeros"));
        }
        for coordinate in point.elements().chunks_exact_mut(P::WORDS / 6) {
            coordinate.as_flattened_mut().reverse();
            for element in coordinate {
                let l = element.map(u64::from_be);
                if !base_field::is_reduced(&l) {
                    return Err(bad_parameters("a coordinate is not a field element"));
                }
                // SAFETY: `blst_fp` is six words.
                unsafe { blst_fp_mul(element.as_mut_ptr().cast(), &blst_fp { l }, &factor) };
            }
        }
    }
    Ok(())
}
