//! Moves base field elements between stored points and limbs.

use std::arch::x86_64::_mm_setr_epi8;

use super::field::{Elements, INTEGER, biased, difference, normalize, splat};
use super::{self as v, WIDTH};
use crate::lanes::{Addition, sources, targets, unroll};

/// Loads the element with this index from the point of each lane. The limbs range from 0 to 2^48 - 1.
#[inline(always)]
pub(super) unsafe fn load<P>(points: impl Fn(usize) -> *const P, index: usize) -> Elements {
    difference(&load_biased(points, index), &[[splat(INTEGER); 8]; 2])
}

/// The elements of the sources minus those of the targets.
#[inline(always)]
pub(super) unsafe fn load_difference<P>(group: &[Addition<P>], index: usize) -> Elements {
    difference(
        &load_biased(sources(group), index),
        &load_biased(targets(group), index),
    )
}

#[inline(always)]
unsafe fn load_biased<P>(points: impl Fn(usize) -> *const P, index: usize) -> Elements {
    let spread = _mm_setr_epi8(0, 1, 2, 3, 4, 5, -1, -1, 6, 7, 8, 9, 10, 11, -1, -1);
    let spread_last = _mm_setr_epi8(4, 5, 6, 7, 8, 9, -1, -1, 10, 11, 12, 13, 14, 15, -1, -1);
    let mut out = [[splat(0.0); 8]; 2];
    unroll!(half in [0 1] {
        unroll!(pair in [0 1 2 3] {
            // The last load starts early, so that it ends with the element.
            let offset = 48 * index + (12 * pair).min(32);
            let spread = v::splat_block(if pair < 3 { spread } else { spread_last });
            let at = |lane: usize| points(WIDTH * half + lane).byte_add(offset).cast();
            let even = v::shuffle_bytes(v::load_blocks(at, 0), spread);
            let odd = v::shuffle_bytes(v::load_blocks(at, 1), spread);
            out[half][2 * pair] = biased(v::unpack_low(even, odd));
            out[half][2 * pair + 1] = biased(v::unpack_high(even, odd));
        });
    });
    out
}

/// Normalizes and stores the elements. Returns what [`load`] would read.
#[inline(always)]
pub(super) unsafe fn store<P>(
    points: impl Fn(usize) -> *const P,
    index: usize,
    value: &Elements,
) -> Elements {
    let words = normalize(value);
    let pack = _mm_setr_epi8(0, 1, 2, 3, 4, 5, 8, 9, 10, 11, 12, 13, -1, -1, -1, -1);
    let pack = v::splat_block(pack);
    unroll!(half in [0 1] {
        unroll!(parity in [0 1] {
            // Twelve bytes of one element in each block.
            let mut pairs = [v::splat_word(0); 4];
            unroll!(pair in [0 1 2 3] {
                let low = words[half][2 * pair];
                let high = words[half][2 * pair + 1];
                let both = match parity {
                    0 => v::unpack_low(low, high),
                    _ => v::unpack_high(low, high),
                };
                pairs[pair] = v::shuffle_bytes(both, pack);
            });
            let thirds = [
                v::or(pairs[0], v::bytes_left::<12>(pairs[1])),
                v::or(v::bytes_right::<4>(pairs[1]), v::bytes_left::<8>(pairs[2])),
                v::or(v::bytes_right::<8>(pairs[2]), v::bytes_left::<4>(pairs[3])),
            ];
            unroll!(third in [0 1 2] {
                let at = |lane: usize| points(WIDTH * half + lane).byte_add(48 * index + 16 * third).cast_mut().cast();
                v::store_blocks(at, parity, thirds[third]);
            });
        });
    });
    let mut stored = [[splat(0.0); 8]; 2];
    for (limb, &word) in stored
        .as_flattened_mut()
        .iter_mut()
        .zip(words.as_flattened())
    {
        *limb = v::sub(
            biased(v::and(word, v::splat_word((1 << 48) - 1))),
            splat(INTEGER),
        );
    }
    stored
}
