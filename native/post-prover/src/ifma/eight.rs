//! Eight field elements side by side, in limbs of 52 bits. The base field has eight limbs, and the scalar field five.

use super::intrinsics::*;
use crate::lanes::unroll;
use crate::{base_field, scalar};

pub(super) const BITS: usize = 52;
pub(super) const MASK: i64 = (1 << BITS) - 1;

/// Limb i of all elements is in vector i.
#[derive(Clone, Copy)]
pub(crate) struct Eight<const N: usize = 8>(pub(super) [__m512i; N]);

impl<const N: usize> Eight<N> {
    pub(super) const MODULUS: &[u64] = match N {
        8 => &base_field::MODULUS,
        _ => &scalar::MODULUS,
    };

    /// `MULTIPLES[count]` is count times the modulus, in limbs.
    const MULTIPLES: [[i64; N]; 17] = {
        let mut multiples = [[0; N]; 17];
        let mut count = 0;
        while count < multiples.len() {
            let (mut pending, mut pending_bits, mut word, mut limb) = (0u128, 0, 0, 0);
            while limb < N {
                if pending_bits < BITS && word < Self::MODULUS.len() {
                    pending += (Self::MODULUS[word] as u128 * count as u128) << pending_bits;
                    (pending_bits, word) = (pending_bits + 64, word + 1);
                }
                multiples[count][limb] = pending as i64 & MASK;
                (pending, pending_bits, limb) =
                    (pending >> BITS, pending_bits.saturating_sub(BITS), limb + 1);
            }
            count += 1;
        }
        multiples
    };

    /// -1 / modulus mod 2^52, by Newton's iteration.
    const INVERSE: i64 = {
        let mut inverse = 1u64;
        let mut i = 0;
        while i < 6 {
            inverse =
                inverse.wrapping_mul(2u64.wrapping_sub(Self::MODULUS[0].wrapping_mul(inverse)));
            i += 1;
        }
        inverse.wrapping_neg() as i64 & MASK
    };

    /// One limb of count times the modulus.
    #[inline(always)]
    unsafe fn multiple(count: usize, limb: usize) -> __m512i {
        _mm512_set1_epi64(Self::MULTIPLES[count][limb])
    }
}

/// The elements with these limbs, carried into 0..2^52. Limbs may be negative. Only the top limb of a negative element stays so.
macro_rules! carried {
    ($n:expr, |$i:ident| $limb:expr) => {{
        let mut limbs = [_mm512_setzero_si512(); $n];
        for $i in 0..$n {
            limbs[$i] = $limb;
        }
        carry(limbs)
    }};
}

#[inline(always)]
unsafe fn carry<const N: usize>(mut limbs: [__m512i; N]) -> Eight<N> {
    for i in 1..N {
        limbs[i] = _mm512_add_epi64(limbs[i], _mm512_srai_epi64::<52>(limbs[i - 1]));
        limbs[i - 1] = _mm512_and_si512(limbs[i - 1], _mm512_set1_epi64(MASK));
    }
    Eight(limbs)
}

#[inline(always)]
pub(super) unsafe fn sum<const N: usize>(a: &Eight<N>, b: &Eight<N>) -> Eight<N> {
    carried!(N, |i| _mm512_add_epi64(a.0[i], b.0[i]))
}

/// a - b + count · modulus.
#[inline(always)]
pub(super) unsafe fn difference<const N: usize>(
    a: &Eight<N>,
    b: &Eight<N>,
    count: usize,
) -> Eight<N> {
    carried!(N, |i| _mm512_add_epi64(
        _mm512_sub_epi64(a.0[i], b.0[i]),
        Eight::<N>::multiple(count, i)
    ))
}

/// a - b - c + count · p.
#[inline(always)]
pub(super) unsafe fn difference_of_three(a: &Eight, b: &Eight, c: &Eight, count: usize) -> Eight {
    carried!(8, |i| _mm512_add_epi64(
        _mm512_sub_epi64(a.0[i], _mm512_add_epi64(b.0[i], c.0[i])),
        Eight::<8>::multiple(count, i)
    ))
}

/// a - b + 2p, or 4p - a - b in the lanes whose bit is set. Both must be below 2p.
#[inline(always)]
pub(super) unsafe fn signed_difference(a: &Eight, b: &Eight, negative: u8) -> Eight {
    carried!(8, |i| {
        let two = Eight::<8>::multiple(2, i);
        let signed = _mm512_mask_sub_epi64(a.0[i], negative, two, a.0[i]);
        _mm512_add_epi64(_mm512_sub_epi64(signed, b.0[i]), two)
    })
}

/// Subtracts count · modulus in the lanes that are not below it.
#[inline(always)]
pub(super) unsafe fn reduce<const N: usize>(a: &Eight<N>, count: usize) -> Eight<N> {
    let mut reduced = carried!(N, |i| _mm512_sub_epi64(
        a.0[i],
        Eight::<N>::multiple(count, i)
    ));
    let negative = _mm512_cmplt_epi64_mask(reduced.0[N - 1], _mm512_setzero_si512());
    for i in 0..N {
        reduced.0[i] = _mm512_mask_blend_epi64(negative, reduced.0[i], a.0[i]);
    }
    reduced
}

with_features!(
    /// The Montgomery product, which is below a · b / 2^(52 N) + modulus. It is too long to inline.
    #[inline(never)]
    pub(super) unsafe fn product<const N: usize>(a: &Eight<N>, b: &Eight<N>) -> Eight<N> {
        let zero = _mm512_setzero_si512();
        let mut limbs = [zero; N];
        unroll!(i in [0 1 2 3 4 5 6 7] {
            if i < N {
                for (limb, &a) in limbs.iter_mut().zip(&a.0) {
                    *limb = _mm512_madd52lo_epu64(*limb, a, b.0[i]);
                }
                let quotient = _mm512_madd52lo_epu64(zero, limbs[0], _mm512_set1_epi64(Eight::<N>::INVERSE));
                for (j, limb) in limbs.iter_mut().enumerate() {
                    *limb = _mm512_madd52lo_epu64(*limb, Eight::<N>::multiple(1, j), quotient);
                }
                limbs[1] = _mm512_add_epi64(limbs[1], _mm512_srli_epi64::<52>(limbs[0]));
                for j in 0..N {
                    let lower = if j + 1 < N { limbs[j + 1] } else { zero };
                    let high = _mm512_madd52hi_epu64(lower, a.0[j], b.0[i]);
                    limbs[j] = _mm512_madd52hi_epu64(high, Eight::<N>::multiple(1, j), quotient);
                }
            }
        });
        carry(limbs)
    }
);
