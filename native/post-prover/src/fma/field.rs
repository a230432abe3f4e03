//! Field elements as signed limbs, each held in a double. The base field has eight limbs of 48 bits, so its Montgomery factor is
//! 2^384, as in blst. The scalar field has six limbs of 44 bits. The bounds in this file are those of the base field.
//!
//! All arithmetic is exact. A sum that starts at [`Field::ROUNDER`] is rounded to a multiple of the radix, so one fused multiply-add
//! accumulates the upper half of a limb product, and a second one recovers the lower half from the rounding error.
//!
//! A limb is *balanced* if its magnitude is at most 2^47 + 2^6. Elements have magnitudes of at most 4p, so the top limb is balanced.

use std::arch::asm;
use std::array::from_fn;
use std::mem::{MaybeUninit, transmute};

use super::{self as v, Doubles, WIDTH, Words};
use crate::lanes::unroll;

/// The number of elements in [`Elements`].
pub(super) const LANES: usize = 2 * WIDTH;
/// Two groups of elements, with one limb in each vector. The CPU works on one group while the other waits for a result.
pub(super) type Elements<const N: usize = 8> = [[Doubles; N]; 2];
/// Unreduced products. A limb's magnitude stays below 1.5 · 2^52, also in sums of products.
pub(super) type Wide = [[Doubles; 16]; 2];

/// The mantissa of 2^52 + n is n.
pub(super) const INTEGER: f64 = (1u64 << 52) as f64;

/// The constants of the field with `N` limbs.
pub(super) struct Field<const N: usize>;

impl<const N: usize> Field<N> {
    const IS_BASE: bool = N == 8;
    const BITS: i64 = if Self::IS_BASE { 48 } else { 44 };
    const RADIX: f64 = (1u64 << Self::BITS) as f64;
    /// Doubles within a third of this value are one radix apart.
    pub(super) const ROUNDER: f64 = 1.5 * INTEGER * Self::RADIX;
    /// In balanced limbs.
    const MODULUS: [i64; 8] = match Self::IS_BASE {
        true => [
            -0x5555,
            -0x4eac_0000_4601,
            -0x09db_e154_0001,
            0x6730_d2a0_f6b1,
            0x4b84_f385_12bf,
            0x434b_acd7_6477,
            -0x1965_b4e4_584a,
            0x1a01_11ea_3980,
        ],
        false => [
            -0xffff_ffff,
            -0x1a_4010_0000,
            0x553_bda4_0300,
            -0x27f_7f65_e280,
            -0x662_82b7_ccc6,
            0x7_3eda_7533,
            0,
            0,
        ],
    };
    /// -1 / modulus mod radix.
    const MONTGOMERY: f64 = if Self::IS_BASE {
        -0x3_0003_0003_i64
    } else {
        -0x1_0000_0001_i64
    } as f64;
    /// Exceeds the error of a quotient that is estimated from the top limb alone.
    const QUOTIENT_ERROR: f64 = 1.0 / (1u64 << if Self::IS_BASE { 41 } else { 29 }) as f64;

    #[inline(always)]
    pub(super) const fn modulus(limb: usize) -> Doubles {
        splat(Self::MODULUS[limb] as f64)
    }

    /// The balanced factor whose product with the modulus makes this limb a multiple of the radix.
    #[inline(always)]
    pub(super) unsafe fn clearing_factor(limb: Doubles) -> Doubles {
        let (montgomery, rounder) = (splat(Self::MONTGOMERY), splat(Self::ROUNDER));
        let high = v::fmadd(limb, montgomery, rounder);
        v::fmadd(limb, montgomery, v::sub(rounder, high))
    }
}

#[inline(always)]
pub(super) const fn splat(value: f64) -> Doubles {
    // SAFETY: a vector is `WIDTH` doubles.
    unsafe { transmute([value; WIDTH]) }
}

/// A sum of limb products. Its magnitude must stay below 2^99.
///
/// The upper halves are the carry into the next column, and their sum starts at `ROUNDER`. So the sum of the lower halves starts at
/// `-ROUNDER / RADIX`. The two offsets cancel, and one instruction adds a carry.
#[derive(Clone, Copy)]
pub(super) struct Column<const N: usize> {
    pub(super) high: Doubles,
    low: Option<Doubles>,
}

impl<const N: usize> Column<N> {
    const LOW_START: f64 = -Field::<N>::ROUNDER / Field::<N>::RADIX;
    pub(super) const EMPTY: Self = Self {
        high: splat(Field::<N>::ROUNDER),
        low: None,
    };

    with_features!(
        /// Adds `a · b`. Assembly keeps the order of the source. The compiler's own order spills most values and takes twice as long.
        #[inline]
        pub(super) unsafe fn add(&mut self, a: Doubles, b: &Doubles) {
            let low;
            macro_rules! instructions {
                ($register:ident, $b:literal, $b_register:ident, $b_value:expr) => {
                    match self.low {
                        None => asm!(
                            concat!("vmovapd {high}, ", $b),
                            "vfmadd213pd {high}, {a}, {rounder}",
                            "vsubpd {low}, {start}, {high}",
                            concat!("vfmadd231pd {low}, {a}, ", $b),
                            a = in($register) a,
                            b = in($b_register) $b_value,
                            rounder = in($register) self.high,
                            start = in($register) splat(Field::<N>::ROUNDER + Self::LOW_START),
                            low = out($register) low,
                            high = out($register) self.high,
                            options(nostack, preserves_flags),
                        ),
                        Some(sum) => asm!(
                            concat!("vmovapd {high}, ", $b),
                            "vfmadd213pd {high}, {a}, {low}",
                            "vsubpd {low}, {low}, {high}",
                            concat!("vfmadd231pd {low}, {a}, ", $b),
                            "vaddpd {low}, {low}, {sum}",
                            a = in($register) a,
                            b = in($b_register) $b_value,
                            sum = in($register) sum,
                            low = inout($register) self.high => low,
                            high = out($register) self.high,
                            options(nostack, preserves_flags),
                        ),
                    }
                };
            }
            with_operands!(instructions, b);
            self.low = Some(low);
        }
    );

    /// The column's limb, given `high` of the previous column.
    #[inline(always)]
    pub(super) unsafe fn limb(&self, carry: Doubles) -> Doubles {
        let low = self.low.unwrap_or(splat(Self::LOW_START));
        v::fmadd(carry, splat(1.0 / Field::<N>::RADIX), low)
    }
}

/// `a · b`, reduced. The limb bounds of the factors must multiply to at most 1.01 · 2^96.
#[inline(always)]
pub(super) unsafe fn product(a: &Elements, b: &Elements) -> Elements {
    let mut out = MaybeUninit::uninit();
    v::reduced_product::<8, false>(out.as_mut_ptr(), a, b);
    out.assume_init()
}

/// `a²`, reduced.
#[inline(always)]
pub(super) unsafe fn square(a: &Elements) -> Elements {
    let mut out = MaybeUninit::uninit();
    v::reduced_product::<8, true>(out.as_mut_ptr(), a, a);
    out.assume_init()
}

with_features!(
    /// `out = a · b`. The limb bounds of the factors must multiply to at most 1.01 · 2^96.
    #[inline(never)]
    pub(super) unsafe fn product_into<const N: usize, const IS_SQUARE: bool>(
        out: *mut Wide,
        a: &Elements<N>,
        b: &Elements<N>,
    ) {
        for half in 0..2 {
            let (a, b) = (&a[half], &b[half]);
            let mut carry = splat(Field::<N>::ROUNDER);
            // Four columns at a time keep the multipliers busy and fit the registers.
            unroll!(first in [0 4 8 12] {
                let mut columns = [Column::<N>::EMPTY; 4];
                unroll!(i in [0 1 2 3 4 5 6 7] {
                    if i < N && i < first + 4 && first < i + N {
                        // A volatile load keeps the factor out of the registers until here. In a square, which also doubles the
                        // factor, Rust 1.100 splits such a load into scalars, and that takes twice as long.
                        let factor = if IS_SQUARE { a[i] } else { (&raw const a[i]).read_volatile() };
                        let twice = v::add(factor, factor);
                        unroll!(column in [0 1 2 3] {
                            let j = (first + column).wrapping_sub(i);
                            if j < N && (!IS_SQUARE || j >= i) {
                                columns[column].add(if IS_SQUARE && j > i { twice } else { factor }, &b[j]);
                            }
                        });
                    }
                });
                unroll!(column in [0 1 2 3] {
                    if first < 2 * N {
                        (*out)[half][first + column] = columns[column].limb(carry);
                        carry = columns[column].high;
                    }
                });
            });
        }
    }
);

/// `out = a · b`, reduced. The pointers may alias.
#[inline(always)]
pub(super) unsafe fn multiply<const N: usize>(
    out: *mut Elements<N>,
    a: *const Elements<N>,
    b: *const Elements<N>,
) {
    v::reduced_product::<N, false>(out, a, b);
}

/// Montgomery reduction. The result has balanced limbs, and is within p / 2 of `wide` / 2^384.
#[inline(always)]
pub(super) unsafe fn reduce(wide: *const Wide) -> Elements {
    let mut out = MaybeUninit::uninit();
    reduce_into(out.as_mut_ptr(), wide);
    out.assume_init()
}

with_features!(
    #[inline(never)]
    #[allow(unused_assignments)] // The top limb has no carry.
    pub(super) unsafe fn reduce_into<const N: usize>(out: *mut Elements<N>, wide: *const Wide) {
        // Each factor of p clears one limb. The next factor waits for it, so the older factors' products for later limbs fill the gap.
        let mut factors = [[MaybeUninit::<Doubles>::uninit(); 8]; 2];
        let mut columns = [[Column::<N>::EMPTY; 17]; 2];
        let mut newest = [splat(0.0); 2];
        let mut carries = [splat(Field::<N>::ROUNDER); 2];
        unroll!(k in [0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15] {
            if k == 2 * N {
                return;
            }
            unroll!(half in [0 1] {
                let column = &mut columns[half][k];
                column.low = Some(v::add(column.limb(carries[half]), (*wide)[half][k]));
                if (1..=N).contains(&k) {
                    column.add(newest[half], &const { Field::<N>::modulus(1) });
                }
                let limb = column.low.expect("it was just set");
                if k < N {
                    newest[half] = Field::<N>::clearing_factor(limb);
                    factors[half][k % 8].write(newest[half]);
                    // The lowest limb of p is small, and the sum is a multiple of the radix, so it is exact.
                    let cleared = v::fmadd(newest[half], Field::<N>::modulus(0), limb);
                    carries[half] = v::add(column.high, cleared);
                } else if k + 1 < 2 * N {
                    // The limb's excess joins the upper half of the column.
                    let high = v::add(column.high, limb);
                    (*out)[half][k % N] = v::add(limb, v::sub(column.high, high));
                    carries[half] = high;
                } else {
                    (*out)[half][k % N] = limb;
                }
            });
            unroll!(j in [7 6 5 4 3 2] {
                let i = (k + 1).wrapping_sub(j);
                if i < N && j < N {
                    unroll!(half in [0 1] {
                        columns[half][k + 1].add(Field::<N>::modulus(j), factors[half][i % 8].assume_init_ref());
                    });
                }
            });
        });
    }
);

/// The same elements with balanced limbs.
#[inline(always)]
pub(super) unsafe fn balance(a: &Elements) -> Elements {
    [balance_group(a[0]), balance_group(a[1])]
}

/// Moves each limb's excess to the next limb. No carry waits for another, so a limb may end slightly above half the radix.
#[inline(always)]
pub(super) unsafe fn balance_group<const N: usize>(mut limbs: [Doubles; N]) -> [Doubles; N] {
    let (rounder, per_radix) = (splat(Field::<N>::ROUNDER), splat(1.0 / Field::<N>::RADIX));
    let mut excess = splat(-0.0);
    for (k, limb) in limbs.iter_mut().enumerate() {
        let previous = excess;
        excess = match k + 1 < N {
            true => v::sub(v::add(*limb, rounder), rounder),
            false => splat(0.0),
        };
        *limb = v::fmadd(previous, per_radix, v::sub(*limb, excess));
    }
    limbs
}

/// Reduces elements with limbs of at most 2^50 to the range of stored coordinates. Each word holds a limb from 0 to 2^48 - 1 in its
/// low bits, and the caller must ignore the others.
#[inline(always)]
pub(super) unsafe fn normalize<const N: usize>(groups: &Elements<N>) -> [[Words; N]; 2] {
    // The bits of this double plus n are its own bits plus n, also for a negative n. Integers carry much faster than doubles.
    const BIAS: f64 = 1.5 * INTEGER;
    let bias_carry = (BIAS.to_bits() >> Field::<N>::BITS) as f64;
    let per_modulus = splat(1.0 / Field::<N>::MODULUS[N - 1] as f64);
    let mut out = [[v::splat_word(0); N]; 2];
    unroll!(half in [0 1] {
        let limbs = &groups[half];
        let quotient = v::floor(v::fmsub(limbs[N - 1], per_modulus, splat(Field::<N>::QUOTIENT_ERROR)));
        let (mut carry, mut bias) = (v::splat_word(0), BIAS);
        for (k, word) in out[half].iter_mut().enumerate() {
            let limb = v::fnmadd(quotient, Field::<N>::modulus(k), v::add(limbs[k], splat(bias)));
            *word = v::add_words(v::to_bits(limb), carry);
            carry = v::shift_right(*word, v::splat_word(Field::<N>::BITS));
            bias = BIAS - bias_carry;
        }
    });
    out
}

/// `a + b`, limb by limb.
#[inline(always)]
pub(super) unsafe fn sum<const N: usize>(a: &Elements<N>, b: &Elements<N>) -> Elements<N> {
    let mut out = [[splat(0.0); N]; 2];
    for half in 0..2 {
        for k in 0..N {
            out[half][k] = v::add(a[half][k], b[half][k]);
        }
    }
    out
}

/// `a - b`, limb by limb.
#[inline(always)]
pub(super) unsafe fn difference<const N: usize>(a: &Elements<N>, b: &Elements<N>) -> Elements<N> {
    let mut out = [[splat(0.0); N]; 2];
    for half in 0..2 {
        for k in 0..N {
            out[half][k] = v::sub(a[half][k], b[half][k]);
        }
    }
    out
}

/// `a - b`, or `-a - b` in the lanes whose bit is set.
#[inline(always)]
pub(super) unsafe fn signed_difference(a: &Elements, b: &Elements, negative: u16) -> Elements {
    let mut out = *a;
    for half in 0..2 {
        let bits = v::splat_word(i64::from(negative >> (WIDTH * half)));
        let bits = v::shift_right(
            bits,
            transmute::<[usize; WIDTH], Words>(from_fn(|lane| lane)),
        );
        let signs = v::shift_left(bits, v::splat_word(63));
        let factors = v::from_bits(v::or(signs, v::to_bits(splat(1.0))));
        for k in 0..8 {
            out[half][k] = v::fmsub(a[half][k], factors, b[half][k]);
        }
    }
    out
}

/// Converts each integer n below 2^52 to the double 2^52 + n.
#[inline(always)]
pub(super) unsafe fn biased(limb: Words) -> Doubles {
    v::from_bits(v::or(limb, v::to_bits(splat(INTEGER))))
}

#[cfg(test)]
mod tests {
    use blstrs::{G1Affine, Scalar};
    use rand::seq::SliceRandom;
    use rand::{Rng, SeedableRng};
    use rand_chacha::ChaCha20Rng;

    use super::*;

    /// Limbs close to their bounds. In most lanes they have one sign, so that the products in a column do not cancel.
    fn extreme<const N: usize>(rng: &mut ChaCha20Rng, bound: i64, top: i64) -> [i64; N] {
        let negative = *[0.0, 1.0, 0.5].choose(rng).unwrap();
        let distance = *[0, 1, 1 << 26, 1 << 32].choose(rng).unwrap();
        from_fn(|k| {
            let magnitude = if k + 1 < N { bound } else { top } - rng.gen_range(0..=distance);
            if rng.gen_bool(negative) {
                -magnitude
            } else {
                magnitude
            }
        })
    }

    fn pack<const N: usize>(lanes: &[[i64; N]; LANES]) -> Elements<N> {
        let limb = |half: usize, k: usize| from_fn(|lane| lanes[WIDTH * half + lane][k] as f64);
        from_fn(|half| from_fn(|k| unsafe { transmute::<[f64; WIDTH], Doubles>(limb(half, k)) }))
    }

    fn unpack<const N: usize>(elements: &Elements<N>, lane: usize) -> [i64; N] {
        let limbs =
            elements[lane / WIDTH].map(|limb| unsafe { transmute::<Doubles, [f64; WIDTH]>(limb) });
        limbs.map(|limb| limb[lane % WIDTH] as i64)
    }

    fn value<F: ff::Field + From<u64>>(limbs: &[i64], radix: F) -> F {
        limbs.iter().rfold(F::ZERO, |sum, &limb| {
            let magnitude = F::from(limb.unsigned_abs());
            sum * radix + if limb < 0 { -magnitude } else { magnitude }
        })
    }

    /// `bounds` limits the limbs of each factor, and `moduli` its magnitude.
    fn agrees<const N: usize, const IS_SQUARE: bool, F: ff::Field + From<u64>>(
        _field: F,
        bounds: [i64; 2],
        moduli: i64,
    ) {
        let rng = &mut ChaCha20Rng::seed_from_u64(1);
        let radix = F::from(1 << Field::<N>::BITS);
        let montgomery = radix.pow_vartime([N as u64]);
        let top = moduli * Field::<N>::MODULUS[N - 1];
        let balanced = (1 << (Field::<N>::BITS - 1)) + 64;
        for _ in 0..1000 {
            let [a, b] = bounds.map(|bound| from_fn(|_| extreme::<N>(rng, bound, top)));
            let b = if IS_SQUARE { a } else { b };
            let mut out = pack(&a);
            let in_place = &raw mut out;
            unsafe { v::reduced_product::<N, IS_SQUARE>(in_place, in_place, &pack(&b)) };
            for (lane, (a, b)) in a.iter().zip(&b).enumerate() {
                let limbs = unpack(&out, lane);
                let expected = value(a, radix) * value(b, radix);
                assert_eq!(value(&limbs, radix) * montgomery, expected, "{a:?} · {b:?}");
                assert!(limbs.iter().all(|limb| limb.abs() <= balanced), "{limbs:?}");
            }
        }
    }

    #[test]
    fn products_agree_with_blst_at_the_bounds_of_their_limbs() {
        if !v::is_available() {
            return;
        }
        let above = |bits: u32| (1 << bits) + (1 << bits) / 201;
        // blstrs does not export the type of its base field.
        let base = G1Affine::default().x();
        agrees::<8, false, _>(base, [above(48), above(48)], 4);
        agrees::<8, false, _>(base, [above(49), above(47)], 4);
        agrees::<8, false, _>(base, [above(47), above(49)], 4);
        agrees::<8, true, _>(base, [above(48), above(48)], 4);
        agrees::<6, false, _>(Scalar::default(), [1 << 47, 1 << 44], 16);
    }
}
