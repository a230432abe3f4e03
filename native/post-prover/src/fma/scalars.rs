//! Scalars for FFTs.
//!
//! A butterfly adds a balanced product to each limb and needs no carries. After eight layers, limbs are still below 2^47, and the six
//! limb products of a column with a twiddle factor stay below 2^94.

use std::arch::x86_64::__m128i;
use std::mem::MaybeUninit;

use blstrs::Scalar;

use super::field::{Elements, INTEGER, LANES, biased, difference, multiply, normalize, splat, sum};
use super::{self as v, WIDTH, Words};
use crate::lanes::{ScalarLanes, unroll};
use crate::scalar::{MODULUS, subtract};

const LIMBS: usize = 6;
const BITS: usize = 44;

#[derive(Clone, Copy)]
pub(crate) struct FmaScalars(Elements<LIMBS>);

impl ScalarLanes for FmaScalars {
    const COUNT: usize = LANES;
    const EXTRA_BITS: u32 = (LIMBS * BITS - 256) as u32;

    with_features!(
        unsafe fn load(out: *mut Self, first: *const Scalar, stride: usize) {
            unroll!(half in [0 1] {
                let mut words = [v::splat_word(0); 5];
                unroll!(pair in [0 1] {
                    let at = |lane: usize| first.add((WIDTH * half + lane) * stride).cast::<__m128i>().add(pair);
                    let (even, odd) = (v::load_blocks(at, 0), v::load_blocks(at, 1));
                    words[2 * pair] = v::unpack_low(even, odd);
                    words[2 * pair + 1] = v::unpack_high(even, odd);
                });
                unroll!(limb in [0 1 2 3 4 5] {
                    let (word, shift) = (limb * BITS / 64, limb * BITS % 64);
                    let bits = v::or(right(words[word], shift), left(words[word + 1], 64 - shift));
                    (*out).0[half][limb] = v::sub(biased(v::and(bits, mask())), splat(INTEGER));
                });
            });
        }
    );

    with_features!(
        unsafe fn store(&self, first: *mut Scalar, stride: usize) {
            let limbs = normalize(&self.0);
            unroll!(half in [0 1] {
                let mut words = [v::splat_word(0); 5];
                unroll!(limb in [0 1 2 3 4 5] {
                    let (word, shift) = (limb * BITS / 64, limb * BITS % 64);
                    let bits = v::and(limbs[half][limb], mask());
                    words[word] = v::or(words[word], left(bits, shift));
                    words[word + 1] = v::or(words[word + 1], right(bits, 64 - shift));
                });
                unroll!(pair in [0 1] {
                    let at = |lane: usize| first.add((WIDTH * half + lane) * stride).cast::<__m128i>().add(pair);
                    v::store_blocks(at, 0, v::unpack_low(words[2 * pair], words[2 * pair + 1]));
                    v::store_blocks(at, 1, v::unpack_high(words[2 * pair], words[2 * pair + 1]));
                });
            });
            // `normalize` leaves values close to zero, and zero itself, one modulus too high.
            for lane in 0..LANES {
                let words = &mut *first.add(lane * stride).cast::<[u64; 4]>();
                if words[3] >= MODULUS[3] && words.iter().rev().ge(MODULUS.iter().rev()) {
                    *words = subtract(words, &MODULUS);
                }
            }
        }
    );

    unsafe fn multiply(out: *mut Self, a: *const Self, b: *const Self) {
        multiply(&raw mut (*out).0, &raw const (*a).0, &raw const (*b).0);
    }

    with_features!(
        unsafe fn butterfly(x: &mut Self, y: &mut Self, w: &Self) {
            let mut product = MaybeUninit::uninit();
            multiply(product.as_mut_ptr(), &y.0, &w.0);
            y.0 = difference(&x.0, product.assume_init_ref());
            x.0 = sum(&x.0, product.assume_init_ref());
        }
    );
}

#[inline(always)]
unsafe fn mask() -> Words {
    v::splat_word((1 << BITS) - 1)
}

/// A shift by 64 bits gives zero.
#[inline(always)]
unsafe fn left(words: Words, bits: usize) -> Words {
    v::shift_left(words, v::splat_word(bits as i64))
}

#[inline(always)]
unsafe fn right(words: Words, bits: usize) -> Words {
    v::shift_right(words, v::splat_word(bits as i64))
}
