//! A product and its Montgomery reduction in one pass. The unfinished columns stay in the 32 registers of AVX-512.
//!
//! A column sums the limb products of both steps, and both of its halves must stay exact. In the base field:
//!
//! - The upper half must stay below 2^99 = 8 · 2^96. Seven limb products give at most 7.07 · 2^96. Only the middle column has eight.
//!   Two of those have a top limb, which is below 0.82 · 2^47, so with limb bounds of 2^47 or more that column stays below 7.1 · 2^96.
//!   The magnitudes of the limbs of p add up to 1.51 · 2^48, so the reduction adds at most 0.76 · 2^96.
//! - The lower half must stay below 2^53 = 64 · 2^47. It starts at -48 · 2^47, and gets at most 15 terms of up to 2^47.
//!
//! In the scalar field, the upper half stays below 2^94 + 2^89 with a limit of 2^95, and the lower half gets 11 terms of up to 2^43.

use std::arch::asm;

use super::field::{Column, Elements, Field, balance_group, splat};
use super::{self as v, Doubles};
use crate::lanes::unroll;

with_features!(
    /// `out = a · b`, reduced. The limb bounds of the factors must multiply to at most 1.01 · 2^96. The pointers may alias.
    #[inline(never)]
    pub(super) unsafe fn reduced_product<const N: usize, const IS_SQUARE: bool>(
        out: *mut Elements<N>,
        a: *const Elements<N>,
        b: *const Elements<N>,
    ) {
        for half in 0..2 {
            (*out)[half] = of_group::<N, IS_SQUARE>(&(*a)[half], &(*b)[half]);
        }
    }
);

#[inline(always)]
unsafe fn of_group<const N: usize, const IS_SQUARE: bool>(
    a: &[Doubles; N],
    b: &[Doubles; N],
) -> [Doubles; N] {
    let mut columns = [Column::<N>::EMPTY; 16];
    let mut carry = splat(Field::<N>::ROUNDER);
    add_row::<N, IS_SQUARE>(&mut columns, a, b, 0);
    unroll!(k in [0 1 2 3 4 5 6 7] {
        if k < N {
            let limb = columns[k].limb(carry);
            let factor = Field::<N>::clearing_factor(limb);
            // The next row keeps the multipliers busy until the factor is known.
            compute_now(factor);
            if k + 1 < N {
                add_row::<N, IS_SQUARE>(&mut columns, a, b, k + 1);
            }
            // The lowest limb of p is small, and the sum is a multiple of the radix, so it is exact.
            let cleared = v::fmadd(factor, Field::<N>::modulus(0), limb);
            carry = v::add(columns[k].high, cleared);
            unroll!(j in [1 2 3 4 5 6 7] {
                if j < N {
                    columns[k + j].add(factor, &Field::<N>::modulus(j));
                }
            });
        }
    });
    let mut limbs = [splat(0.0); N];
    for (limb, column) in limbs.iter_mut().zip(&columns[N..]) {
        *limb = column.limb(carry);
        carry = column.high;
    }
    balance_group(limbs)
}

/// Adds `a[i] · b` from column `i` on. A square doubles the products above the diagonal, and leaves out those below it.
#[inline(always)]
unsafe fn add_row<const N: usize, const IS_SQUARE: bool>(
    columns: &mut [Column<N>; 16],
    a: &[Doubles; N],
    b: &[Doubles; N],
    i: usize,
) {
    let (factor, twice) = (a[i], v::add(a[i], a[i]));
    unroll!(j in [0 1 2 3 4 5 6 7] {
        if j < N && (!IS_SQUARE || j >= i) {
            columns[i + j].add(if IS_SQUARE && j > i { twice } else { factor }, &b[j]);
        }
    });
}

with_features!(
    /// Keeps the compiler from delaying a value's computation until its first use.
    #[inline]
    unsafe fn compute_now(value: Doubles) {
        asm!("/* {} */", in(zmm_reg) value, options(nostack, preserves_flags));
    }
);
