//! Fixed-base scalar multiplication with batched affine additions, for the test setup. It is not constant-time.
//!
//! A window of w bits with value d stands for the odd digit 2d + 1 - 2^w. No digit is zero and there are no carries, so every scalar
//! costs one table lookup per window. The digits of k add up to 2k - (2^255 - 1). The table therefore holds multiples of half the
//! generator, and each scalar is offset by (2^255 - 1) / 2.

use std::io;
use std::marker::PhantomData;
use std::ops::Range;

use blst::{
    blst_p1_affine_serialize, blst_p1_generator, blst_p2_affine_serialize, blst_p2_generator,
};
use blstrs::Scalar;
use ff::{Field, PrimeField};
use memmap2::MmapMut;
use rayon::prelude::*;

use crate::arithmetic::Curve;
use crate::batch::{BATCH, Batch};
use crate::fma::{avx2, avx512};
use crate::group::{Affine, G1, G2};
use crate::lanes::{Addition, Lanes};

const SCALAR_BITS: usize = Scalar::NUM_BITS as usize;
/// Twelve windows take 1.5 GB in G1 and 3 GB in G2. Eleven would take 3.5 times as much.
const WINDOWS_MIN: usize = 12;

/// The group operations that a setup needs.
pub trait SetupPoint: Affine {
    /// `scalar` times the standard generator. Panics if `scalar` is zero.
    fn from_scalar(scalar: &Scalar) -> Self;
    /// Adds one source to each target, or subtracts it if its flag is set. Panics if a result is the point at infinity.
    fn add_each<'a>(targets: &mut [Self], sources: impl Iterator<Item = (&'a Self, bool)>);
    /// The uncompressed encoding used in `.params` files.
    fn encode(points: &[Self]) -> Vec<u8>;
}

macro_rules! setup_point {
    ($point:ty, $generator:ident, $serialize:ident) => {
        impl SetupPoint for $point {
            fn from_scalar(scalar: &Scalar) -> Self {
                // SAFETY: blst returns a pointer to a constant.
                let generator = unsafe { &*$generator() };
                Self::to_affine(&Self::multiply(generator, &scalar.to_repr()))
                    .expect("the scalar is not zero")
            }

            fn add_each<'a>(targets: &mut [Self], sources: impl Iterator<Item = (&'a Self, bool)>) {
                // SAFETY: the CPU supports the instructions.
                unsafe {
                    if avx512::is_available() {
                        add_batched::<<Self as Curve>::Avx512>(targets, sources);
                    } else if avx2::is_available() {
                        add_batched::<<Self as Curve>::Avx2>(targets, sources);
                    } else {
                        add_batched::<<Self as Curve>::Plain>(targets, sources);
                    }
                }
            }

            fn encode(points: &[Self]) -> Vec<u8> {
                let mut bytes = vec![0; size_of_val(points)];
                for (out, point) in bytes.chunks_exact_mut(size_of::<Self>()).zip(points) {
                    // SAFETY: the point has blst's layout, and its encoding has the same size.
                    unsafe { $serialize(out.as_mut_ptr(), std::ptr::from_ref(point).cast()) };
                }
                bytes
            }
        }
    };
}

setup_point!(G1, blst_p1_generator, blst_p1_affine_serialize);
setup_point!(G2, blst_p2_generator, blst_p2_affine_serialize);

/// # Safety
/// The CPU must support the instructions of `L`, whose points must have blst's form.
unsafe fn add_batched<'a, L: Lanes>(
    targets: &mut [L::Point],
    mut sources: impl Iterator<Item = (&'a L::Point, bool)>,
) {
    let mut batch = Batch::<L>::new();
    for targets in targets.chunks_mut(BATCH) {
        for (target, (source, negative)) in targets.iter_mut().zip(&mut sources) {
            prefetch(source);
            batch.additions.push(Addition {
                target,
                source,
                negative,
            });
        }
        batch.flush();
        assert!(batch.vanished.is_empty(), "a sum is the point at infinity");
        targets.iter_mut().for_each(L::export);
    }
}

#[inline(always)]
#[cfg_attr(not(target_arch = "x86_64"), allow(unused_variables))]
fn prefetch<P>(point: &P) {
    #[cfg(target_arch = "x86_64")]
    for offset in (0..size_of::<P>()).step_by(64) {
        use std::arch::x86_64::{_MM_HINT_T1, _mm_prefetch};
        // SAFETY: the address is inside the point.
        unsafe { _mm_prefetch::<_MM_HINT_T1>(std::ptr::from_ref(point).cast::<i8>().add(offset)) };
    }
}

/// Precomputed multiples of the generator.
pub struct FixedBase<P> {
    windows: Vec<Window<P>>,
    offset: Scalar,
}

impl<P: SetupPoint> FixedBase<P> {
    /// Builds the table that is fastest for `count` multiplications.
    pub fn new(count: usize) -> io::Result<Self> {
        let windows = window_bits(count).into_par_iter().map(Window::new);
        Ok(Self {
            windows: windows.collect::<io::Result<_>>()?,
            offset: (power_of_two(SCALAR_BITS) - Scalar::ONE) * Scalar::TWO_INV,
        })
    }

    /// The memory that [`Self::new`] allocates.
    pub fn table_bytes(count: usize) -> usize {
        window_bits(count).iter().map(entries).sum::<usize>() * size_of::<P>()
    }

    /// Each scalar times the generator. Panics if a scalar is zero.
    pub fn multiply(&self, scalars: &[Scalar]) -> Vec<P> {
        let mut points = Vec::with_capacity(scalars.len());
        // Half a batch keeps targets, sources and intermediate products in the L2 cache.
        for scalars in scalars.chunks(BATCH / 2) {
            let numbers: Vec<_> = scalars
                .iter()
                .map(|k| (k + self.offset).to_repr())
                .collect();
            let start = points.len();
            for number in &numbers {
                prefetch(self.windows[0].lookup(number).0);
            }
            points.extend(numbers.iter().map(|number| {
                let (&(mut point), negative) = self.windows[0].lookup(number);
                if negative {
                    point.negate();
                }
                point
            }));
            for window in &self.windows[1..] {
                let sources = numbers.iter().map(|number| window.lookup(number));
                P::add_each(&mut points[start..], sources);
            }
        }
        points
    }
}

/// The odd multiples of 2^(bits.start - 1) times the generator.
struct Window<P> {
    bits: Range<usize>,
    memory: MmapMut,
    point: PhantomData<P>,
}

impl<P: SetupPoint> Window<P> {
    fn new(bits: Range<usize>) -> io::Result<Self> {
        let mut memory = MmapMut::map_anon(entries(&bits) * size_of::<P>())?;
        // Lookups are random, so huge pages save most TLB misses. The table also works without them.
        #[cfg(target_os = "linux")]
        let _ = memory.advise(memmap2::Advice::HugePage);
        // SAFETY: points are plain words, and the mapping is page-aligned.
        let points = unsafe { memory.align_to_mut::<P>().1 };
        points[0] = P::from_scalar(&(power_of_two(bits.start) * Scalar::TWO_INV));
        for level in 0..bits.len() - 1 {
            let step = P::from_scalar(&power_of_two(bits.start + level));
            let (known, next) = points[..2 << level].split_at_mut(1 << level);
            next.copy_from_slice(known);
            P::add_each(next, std::iter::repeat((&step, false)));
        }
        Ok(Self {
            bits,
            memory,
            point: PhantomData,
        })
    }

    /// The table entry for this window's digit of a little-endian number, and whether the digit is negative.
    #[inline(always)]
    fn lookup(&self, number: &[u8; 32]) -> (&P, bool) {
        let byte = (self.bits.start / 8).min(24);
        let word = u64::from_le_bytes(number[byte..byte + 8].try_into().expect("eight bytes"));
        let value = (word >> (self.bits.start - 8 * byte)) as usize;
        let half = entries(&self.bits);
        let negative = value & half == 0;
        let index = (value ^ usize::from(negative).wrapping_neg()) & (half - 1);
        // SAFETY: the mapping holds `half` points.
        (
            unsafe { &*self.memory.as_ptr().cast::<P>().add(index) },
            negative,
        )
    }
}

/// Splits a scalar into the windows that need the fewest additions, including those that build the table.
fn window_bits(count: usize) -> Vec<Range<usize>> {
    let split = |n: usize| (0..n).map(move |i| i * SCALAR_BITS / n..(i + 1) * SCALAR_BITS / n);
    let additions = |&n: &usize| split(n).map(|bits| count + entries(&bits)).sum::<usize>();
    split((WINDOWS_MIN..=64).min_by_key(additions).expect("not empty")).collect()
}

#[inline(always)]
fn entries(bits: &Range<usize>) -> usize {
    1 << (bits.len() - 1)
}

fn power_of_two(exponent: usize) -> Scalar {
    Scalar::from(2).pow_vartime([exponent as u64])
}
