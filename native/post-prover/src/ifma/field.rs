//! Field elements in limbs of 52 bits. The base field has eight limbs, and the scalar field five.
//!
//! A multiplication reads only the low 52 bits of a limb, so its factors must be *carried*: each limb is from 0 to 2^52 - 1.
//! Sums and differences do not carry, and their limbs may be negative, so that a formula carries only once.

use std::mem::MaybeUninit;

use super::intrinsics::*;
use crate::lanes::unroll;
use crate::{base_field, scalar};

pub(super) const BITS: usize = 52;
pub(super) const MASK: i64 = (1 << BITS) - 1;
/// The number of elements in one vector.
pub(super) const WIDTH: usize = 8;
/// The number of elements in [`Elements`].
pub(super) const LANES: usize = 2 * WIDTH;

/// Two groups of elements, with one limb in each vector. The CPU works on one group while the other waits for a result.
pub(super) type Elements<const N: usize = 8> = [[__m512i; N]; 2];

/// The constants of the field with `N` limbs.
pub(super) struct Field<const N: usize>;

impl<const N: usize> Field<N> {
    pub(super) const WORDS: &[u64] = match N {
        8 => &base_field::MODULUS,
        _ => &scalar::MODULUS,
    };

    const MODULUS: [i64; N] = {
        let mut limbs = [0; N];
        let mut bit = 0;
        while bit < 64 * Self::WORDS.len() {
            limbs[bit / BITS] |= ((Self::WORDS[bit / 64] >> (bit % 64) & 1) as i64) << (bit % BITS);
            bit += 1;
        }
        limbs
    };

    /// -1 / modulus mod 2^52, by Newton's iteration.
    const INVERSE: i64 = {
        let mut inverse = 1u64;
        let mut i = 0;
        while i < 6 {
            inverse = inverse.wrapping_mul(2u64.wrapping_sub(Self::WORDS[0].wrapping_mul(inverse)));
            i += 1;
        }
        inverse.wrapping_neg() as i64 & MASK
    };

    /// One limb of count times the modulus. It is not carried.
    #[inline(always)]
    unsafe fn multiple(count: i64, limb: usize) -> __m512i {
        _mm512_set1_epi64(count * Self::MODULUS[limb])
    }

    /// One limb of 2^(52 N) - modulus. The modulus is odd, so only the lowest limb borrows.
    #[inline(always)]
    unsafe fn complement(limb: usize) -> __m512i {
        _mm512_set1_epi64(MASK - Self::MODULUS[limb] + i64::from(limb == 0))
    }
}

/// The elements with these limbs.
macro_rules! by_limb {
    ($n:expr, |$half:ident, $i:ident| $limb:expr) => {{
        let mut limbs = [[_mm512_setzero_si512(); $n]; 2];
        unroll!($i in [0 1 2 3 4 5 6 7] {
            unroll!($half in [0 1] {
                if $i < $n {
                    limbs[$half][$i] = $limb;
                }
            });
        });
        limbs
    }};
}

#[inline(always)]
pub(super) unsafe fn sum<const N: usize>(a: &Elements<N>, b: &Elements<N>) -> Elements<N> {
    by_limb!(N, |half, i| _mm512_add_epi64(a[half][i], b[half][i]))
}

/// a - b + count · modulus.
#[inline(always)]
pub(super) unsafe fn difference<const N: usize>(
    a: &Elements<N>,
    b: &Elements<N>,
    count: i64,
) -> Elements<N> {
    by_limb!(N, |half, i| _mm512_add_epi64(
        _mm512_sub_epi64(a[half][i], b[half][i]),
        Field::<N>::multiple(count, i)
    ))
}

/// -a in the lanes whose bit is set, and a in the others.
#[inline(always)]
pub(super) unsafe fn with_signs(a: &Elements, negative: u16) -> Elements {
    let (lanes, zero) = (negative.to_le_bytes(), _mm512_setzero_si512());
    by_limb!(8, |half, i| _mm512_mask_sub_epi64(
        a[half][i],
        lanes[half],
        zero,
        a[half][i]
    ))
}

/// The same elements, carried. Only the top limb of a negative element stays negative.
#[inline(always)]
pub(super) unsafe fn carry<const N: usize>(mut limbs: Elements<N>) -> Elements<N> {
    unroll!(i in [0 1 2 3 4 5 6] {
        unroll!(half in [0 1] {
            if i + 1 < N {
                let limbs = &mut limbs[half];
                limbs[i + 1] = _mm512_add_epi64(limbs[i + 1], _mm512_srai_epi64::<52>(limbs[i]));
                limbs[i] = _mm512_and_si512(limbs[i], _mm512_set1_epi64(MASK));
            }
        });
    });
    limbs
}

/// Reduces elements from 0 to 32 times the modulus to below 1.01 times the modulus, and carries them. Their limbs must be below 2^57
/// in magnitude.
#[inline(always)]
pub(super) unsafe fn normalize<const N: usize>(mut limbs: Elements<N>) -> Elements<N> {
    let zero = _mm512_setzero_si512();
    let per_modulus =
        const { ((1 << (BITS + 16)) / (Field::<N>::MODULUS[N - 1] as i128 + 1)) as i64 };
    unroll!(half in [0 1] {
        let limbs = &mut limbs[half];
        // The quotient comes from the top limb alone, and must not be too large. The carry into that limb is at least -33.
        let top = _mm512_max_epi64(_mm512_sub_epi64(limbs[N - 1], _mm512_set1_epi64(33)), zero);
        let quotient = _mm512_srli_epi64::<16>(_mm512_madd52hi_epu64(zero, top, _mm512_set1_epi64(per_modulus)));
        unroll!(i in [0 1 2 3 4 5 6 7] {
            if i < N {
                limbs[i] = _mm512_madd52lo_epu64(limbs[i], Field::<N>::complement(i), quotient);
            }
            if i + 1 < N {
                limbs[i + 1] = _mm512_madd52hi_epu64(limbs[i + 1], Field::<N>::complement(i), quotient);
            }
        });
    });
    // Adding the complement has subtracted the modulus, except for bits above the top limb.
    let mut limbs = carry(limbs);
    for limbs in &mut limbs {
        limbs[N - 1] = _mm512_and_si512(limbs[N - 1], _mm512_set1_epi64(MASK));
    }
    limbs
}

/// Subtracts the modulus in the lanes that are not below it. The elements must be carried.
#[inline(always)]
pub(super) unsafe fn reduce_once<const N: usize>(a: &Elements<N>) -> Elements<N> {
    let zero = _mm512_setzero_si512();
    let less = carry(difference(a, &[[zero; N]; 2], -1));
    let negative = [
        _mm512_cmplt_epi64_mask(less[0][N - 1], zero),
        _mm512_cmplt_epi64_mask(less[1][N - 1], zero),
    ];
    by_limb!(N, |half, i| _mm512_mask_blend_epi64(
        negative[half],
        less[half][i],
        a[half][i]
    ))
}

/// `a · b`, reduced.
#[inline(always)]
pub(super) unsafe fn product<const N: usize>(a: &Elements<N>, b: &Elements<N>) -> Elements<N> {
    let mut out = MaybeUninit::uninit();
    reduced_product::<N, false>(out.as_mut_ptr(), a, b);
    out.assume_init()
}

/// `a²`, reduced. The top limb must be below 2^51.
#[inline(always)]
pub(super) unsafe fn square(a: &Elements) -> Elements {
    let mut out = MaybeUninit::uninit();
    reduced_product::<8, true>(out.as_mut_ptr(), a, a);
    out.assume_init()
}

with_features!(
    /// The Montgomery product, carried. It is below a · b / 2^(52 N) + modulus. The pointers may alias.
    #[inline(never)]
    #[allow(unused_assignments)] // The last pass adds no row.
    pub(super) unsafe fn reduced_product<const N: usize, const IS_SQUARE: bool>(
        out: *mut Elements<N>,
        a: *const Elements<N>,
        b: *const Elements<N>,
    ) {
        let zero = _mm512_setzero_si512();
        let mut columns = [[zero; 16]; 2];
        let mut factors = [zero; 2];
        // The multiple of the modulus has to wait for its factor, so the other group's row comes between them.
        unroll!(i in [0 1 2 3 4 5 6 7 8] {
            unroll!(half in [0 1] {
                let columns = &mut columns[half];
                if (1..=N).contains(&i) {
                    clear_column::<N>(columns, i.wrapping_sub(1), factors[half]);
                }
                if i < N {
                    add_row::<N, IS_SQUARE>(columns, i, &raw const (*a)[half], &raw const (*b)[half]);
                    factors[half] = _mm512_madd52lo_epu64(zero, columns[i], _mm512_set1_epi64(Field::<N>::INVERSE));
                }
            });
        });
        *out = carry(by_limb!(N, |half, i| columns[half][N + i]));
    }
);

/// Reads a limb anew for each use. The columns of two groups leave no registers in which the compiler could keep the factors.
#[inline(always)]
unsafe fn read<const N: usize>(limbs: *const [__m512i; N], i: usize) -> __m512i {
    (&raw const (*limbs)[i]).read_volatile()
}

/// Adds the product of `a` with limb `i` of `b`. A square has each product of two different limbs twice. So its row leaves out the limbs
/// below `i`, and doubles the number that those above `i` form.
#[inline(always)]
unsafe fn add_row<const N: usize, const IS_SQUARE: bool>(
    columns: &mut [__m512i; 16],
    i: usize,
    a: *const [__m512i; N],
    b: *const [__m512i; N],
) {
    let factor = read(b, i);
    unroll!(j in [0 1 2 3 4 5 6 7] {
        if j < N && (!IS_SQUARE || j >= i) {
            let mut limb = read(a, j);
            if IS_SQUARE && j > i {
                limb = _mm512_add_epi64(limb, limb);
            }
            if IS_SQUARE && j > i + 1 {
                let carry = _mm512_srli_epi64::<51>(read(a, j.wrapping_sub(1)));
                limb = _mm512_or_si512(limb, carry);
            }
            columns[i + j] = _mm512_madd52lo_epu64(columns[i + j], limb, factor);
            columns[i + j + 1] = _mm512_madd52hi_epu64(columns[i + j + 1], limb, factor);
        }
    });
}

/// Adds the multiple of the modulus that clears column `i`.
#[inline(always)]
unsafe fn clear_column<const N: usize>(columns: &mut [__m512i; 16], i: usize, factor: __m512i) {
    // The cleared column is a multiple of 2^52, so rounding it up gives its carry without the lowest product.
    let rounded = _mm512_add_epi64(columns[i], _mm512_set1_epi64(MASK));
    columns[i + 1] = _mm512_add_epi64(columns[i + 1], _mm512_srli_epi64::<52>(rounded));
    unroll!(j in [0 1 2 3 4 5 6 7] {
        if j < N {
            if j > 0 {
                columns[i + j] = _mm512_madd52lo_epu64(columns[i + j], Field::<N>::multiple(1, j), factor);
            }
            columns[i + j + 1] = _mm512_madd52hi_epu64(columns[i + j + 1], Field::<N>::multiple(1, j), factor);
        }
    });
}

#[cfg(test)]
mod tests {
    use std::array::from_fn;
    use std::mem::transmute;

    use blstrs::{G1Affine, Scalar};
    use rand::seq::SliceRandom;
    use rand::{Rng, SeedableRng};
    use rand_chacha::ChaCha20Rng;

    use super::super::is_available;
    use super::*;

    fn pack<const N: usize>(lanes: &[[i64; N]; LANES]) -> Elements<N> {
        let limb = |half: usize, i: usize| from_fn(|lane| lanes[WIDTH * half + lane][i]);
        from_fn(|half| from_fn(|i| unsafe { transmute::<[i64; WIDTH], __m512i>(limb(half, i)) }))
    }

    fn unpack<const N: usize>(elements: &Elements<N>, lane: usize) -> [i64; N] {
        let limb = |limb| unsafe { transmute::<__m512i, [i64; WIDTH]>(limb) }[lane % WIDTH];
        elements[lane / WIDTH].map(limb)
    }

    fn value<F: ff::Field + From<u64>>(limbs: &[i64], _field: F) -> F {
        limbs.iter().rfold(F::ZERO, |sum, &limb| {
            let magnitude = F::from(limb.unsigned_abs());
            sum * F::from(1 << BITS) + if limb < 0 { -magnitude } else { magnitude }
        })
    }

    /// The top limb is close to that of a multiple of the modulus, where the largest carries change the quotient.
    fn normalizes<const N: usize, F: ff::Field + From<u64>>(field: F) {
        let rng = &mut ChaCha20Rng::seed_from_u64(1);
        let top = Field::<N>::MODULUS[N - 1];
        for _ in 0..1000 {
            let lanes = from_fn(|_| {
                from_fn(|i| match i + 1 < N {
                    true => *[1 - (1 << 57), -1, 0, MASK, (1 << 57) - 1]
                        .choose(rng)
                        .unwrap(),
                    false => top * rng.gen_range(1..32) + rng.gen_range(-70..70),
                })
            });
            let out = unsafe { normalize(pack::<N>(&lanes)) };
            for (lane, input) in lanes.iter().enumerate() {
                let limbs = unpack(&out, lane);
                assert_eq!(value(&limbs, field), value(input, field), "{input:?}");
                assert!(limbs.iter().all(|limb| (0..=MASK).contains(limb)));
                assert!(limbs[N - 1] < top + top / 100, "{input:?}");
            }
        }
    }

    #[test]
    fn normalizing_keeps_the_value_next_to_each_multiple_of_the_modulus() {
        if is_available() {
            // blstrs does not export the type of its base field.
            normalizes::<8, _>(G1Affine::default().x());
            normalizes::<5, _>(Scalar::default());
        }
    }
}
