//! The FMA arithmetic with vectors of 512 bits.

use std::arch::x86_64::*;
use std::arch::x86_64::{
    __m512d as Doubles, __m512i as Words, _mm512_add_epi64 as add_words, _mm512_add_pd as add,
    _mm512_and_si512 as and, _mm512_broadcast_i32x4 as splat_block,
    _mm512_bslli_epi128 as bytes_left, _mm512_bsrli_epi128 as bytes_right,
    _mm512_castpd_si512 as to_bits, _mm512_castsi512_pd as from_bits, _mm512_fmadd_pd as fmadd,
    _mm512_fmsub_pd as fmsub, _mm512_fnmadd_pd as fnmadd, _mm512_or_si512 as or,
    _mm512_set1_epi64 as splat_word, _mm512_shuffle_epi8 as shuffle_bytes,
    _mm512_sllv_epi64 as shift_left, _mm512_srlv_epi64 as shift_right, _mm512_sub_pd as sub,
    _mm512_unpackhi_epi64 as unpack_high, _mm512_unpacklo_epi64 as unpack_low,
};

macro_rules! with_features {
    ($function:item) => {
        #[target_feature(enable = "avx512f,avx512bw")]
        $function
    };
}

/// Both factors are in registers.
macro_rules! with_operands {
    ($instructions:ident, $b:ident) => {
        $instructions!(zmm_reg, "{b}", zmm_reg, *$b)
    };
}

#[path = "field.rs"]
mod field;
mod one_pass;
#[path = "packing.rs"]
mod packing;
#[path = "points.rs"]
mod points;
#[path = "scalars.rs"]
mod scalars;

use one_pass::reduced_product;
pub(crate) use {points::FmaG1 as G1, points::FmaG2 as G2, scalars::FmaScalars as Scalars};

const WIDTH: usize = 8;

pub(crate) fn is_available() -> bool {
    is_x86_feature_detected!("avx512f") && is_x86_feature_detected!("avx512bw")
}

#[inline(always)]
unsafe fn floor(values: Doubles) -> Doubles {
    _mm512_roundscale_pd::<_MM_FROUND_FLOOR>(values)
}

#[inline(always)]
pub(crate) unsafe fn load_blocks(at: impl Fn(usize) -> *const __m128i, first: usize) -> Words {
    let blocks = _mm512_castsi256_si512(_mm256_loadu2_m128i(at(first + 2), at(first)));
    let blocks = _mm512_inserti32x4::<2>(blocks, _mm_loadu_si128(at(first + 4)));
    _mm512_inserti32x4::<3>(blocks, _mm_loadu_si128(at(first + 6)))
}

#[inline(always)]
pub(crate) unsafe fn store_blocks(at: impl Fn(usize) -> *mut __m128i, first: usize, blocks: Words) {
    _mm_storeu_si128(at(first), _mm512_extracti32x4_epi32::<0>(blocks));
    _mm_storeu_si128(at(first + 2), _mm512_extracti32x4_epi32::<1>(blocks));
    _mm_storeu_si128(at(first + 4), _mm512_extracti32x4_epi32::<2>(blocks));
    _mm_storeu_si128(at(first + 6), _mm512_extracti32x4_epi32::<3>(blocks));
}
