//! Moves field elements between their words in memory and limbs.

use super::field::{BITS, Elements, Field, MASK, WIDTH};
use super::intrinsics::*;
use crate::lanes::unroll;

/// Loads the element with this index from the place of each lane. The result is carried.
#[inline(always)]
pub(super) unsafe fn load<const N: usize, T>(
    places: impl Fn(usize) -> *const T,
    index: usize,
) -> Elements<N> {
    let pairs = Field::<N>::WORDS.len() / 2;
    let mut out = [[_mm512_setzero_si512(); N]; 2];
    unroll!(half in [0 1] {
        let mut words = [_mm512_setzero_si512(); 7];
        unroll!(pair in [0 1 2] {
            if pair < pairs {
                let at = |lane: usize| places(WIDTH * half + lane).byte_add(16 * (pairs * index + pair)).cast();
                let (even, odd) = (load_blocks(at, 0), load_blocks(at, 1));
                words[2 * pair] = _mm512_unpacklo_epi64(even, odd);
                words[2 * pair + 1] = _mm512_unpackhi_epi64(even, odd);
            }
        });
        unroll!(limb in [0 1 2 3 4 5 6 7] {
            if limb < N {
                let (word, shift) = (limb * BITS / 64, limb * BITS % 64);
                let bits = _mm512_or_si512(right(words[word], shift), left(words[word + 1], 64 - shift));
                out[half][limb] = _mm512_and_si512(bits, _mm512_set1_epi64(MASK));
            }
        });
    });
    out
}

/// The reverse of [`load`]. The elements must be carried, and fit their words.
#[inline(always)]
pub(super) unsafe fn store<const N: usize, T>(
    places: impl Fn(usize) -> *const T,
    index: usize,
    value: &Elements<N>,
) {
    let pairs = Field::<N>::WORDS.len() / 2;
    unroll!(half in [0 1] {
        let mut words = [_mm512_setzero_si512(); 7];
        unroll!(limb in [0 1 2 3 4 5 6 7] {
            if limb < N {
                let (word, shift) = (limb * BITS / 64, limb * BITS % 64);
                words[word] = _mm512_or_si512(words[word], left(value[half][limb], shift));
                if shift + BITS > 64 {
                    words[word + 1] = right(value[half][limb], 64 - shift);
                }
            }
        });
        unroll!(pair in [0 1 2] {
            if pair < pairs {
                let at = |lane: usize| places(WIDTH * half + lane).byte_add(16 * (pairs * index + pair)).cast_mut().cast();
                store_blocks(at, 0, _mm512_unpacklo_epi64(words[2 * pair], words[2 * pair + 1]));
                store_blocks(at, 1, _mm512_unpackhi_epi64(words[2 * pair], words[2 * pair + 1]));
            }
        });
    });
}

/// A shift by 64 bits gives zero.
#[inline(always)]
unsafe fn left(words: __m512i, bits: usize) -> __m512i {
    _mm512_sllv_epi64(words, _mm512_set1_epi64(bits as i64))
}

#[inline(always)]
unsafe fn right(words: __m512i, bits: usize) -> __m512i {
    _mm512_srlv_epi64(words, _mm512_set1_epi64(bits as i64))
}
