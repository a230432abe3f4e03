//! The FMA arithmetic with vectors of 256 bits.

use std::arch::x86_64::*;
use std::arch::x86_64::{
    __m256d as Doubles, __m256i as Words, _mm256_add_epi64 as add_words, _mm256_add_pd as add,
    _mm256_and_si256 as and, _mm256_broadcastsi128_si256 as splat_block,
    _mm256_bslli_epi128 as bytes_left, _mm256_bsrli_epi128 as bytes_right,
    _mm256_castpd_si256 as to_bits, _mm256_castsi256_pd as from_bits, _mm256_floor_pd as floor,
    _mm256_fmadd_pd as fmadd, _mm256_fmsub_pd as fmsub, _mm256_fnmadd_pd as fnmadd,
    _mm256_or_si256 as or, _mm256_set1_epi64x as splat_word, _mm256_shuffle_epi8 as shuffle_bytes,
    _mm256_sllv_epi64 as shift_left, _mm256_srlv_epi64 as shift_right, _mm256_sub_pd as sub,
    _mm256_unpackhi_epi64 as unpack_high, _mm256_unpacklo_epi64 as unpack_low,
};
use std::mem::MaybeUninit;

macro_rules! with_features {
    ($function:item) => {
        #[target_feature(enable = "avx2,fma")]
        $function
    };
}

/// Sixteen registers are too few for the second factor, so it stays in memory.
macro_rules! with_operands {
    ($instructions:ident, $b:ident) => {
        $instructions!(ymm_reg, "[{b}]", reg, $b)
    };
}

#[path = "field.rs"]
mod field;
#[path = "packing.rs"]
mod packing;
#[path = "points.rs"]
mod points;
#[path = "scalars.rs"]
mod scalars;

use field::{Elements, product_into, reduce_into};
pub(crate) use {points::FmaG1 as G1, points::FmaG2 as G2, scalars::FmaScalars as Scalars};

const WIDTH: usize = 4;

pub(crate) fn is_available() -> bool {
    is_x86_feature_detected!("avx2") && is_x86_feature_detected!("fma")
}

/// Takes two passes, because the columns of a single pass do not fit into the registers.
#[inline(always)]
unsafe fn reduced_product<const N: usize, const IS_SQUARE: bool>(
    out: *mut Elements<N>,
    a: *const Elements<N>,
    b: *const Elements<N>,
) {
    let mut wide = MaybeUninit::uninit();
    product_into::<N, IS_SQUARE>(wide.as_mut_ptr(), &*a, &*b);
    reduce_into(out, wide.as_ptr());
}

#[inline(always)]
unsafe fn load_blocks(at: impl Fn(usize) -> *const __m128i, first: usize) -> Words {
    _mm256_loadu2_m128i(at(first + 2), at(first))
}

#[inline(always)]
unsafe fn store_blocks(at: impl Fn(usize) -> *mut __m128i, first: usize, blocks: Words) {
    _mm256_storeu2_m128i(at(first + 2), at(first), blocks);
}
