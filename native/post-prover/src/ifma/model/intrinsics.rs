//! A scalar model of the AVX-512 intrinsics, after Intel's Intrinsics Guide. With it, tests run the IFMA code on any x86-64 CPU.
//!
//! The model can be faulty. If `POSTER_IFMA_FAULT` holds a number, products with that first factor have a wrong bit.
//! Nothing is inlined, because every user waits for this code to compile and only tests run it.

#![allow(non_camel_case_types)]

use std::array::from_fn;
use std::sync::LazyLock;

pub(super) type __m512i = [u64; 8];

static FAULTY_FACTOR: LazyLock<Option<u64>> =
    LazyLock::new(|| std::env::var("POSTER_IFMA_FAULT").ok()?.parse().ok());

/// Defines intrinsics by the value of one lane.
macro_rules! by_lane {
    ($($name:ident $(<$constant:ident>)? ($($argument:ident: $type:ty),*) |$lane:pat_param| $value:expr;)*) => {
        $(
            #[inline(never)]
            pub(super) unsafe fn $name $(<const $constant: usize>)? ($($argument: $type),*) -> __m512i {
                from_fn(|$lane| $value)
            }
        )*
    };
}

by_lane! {
    _mm512_setzero_si512() |_| 0;
    _mm512_set1_epi64(a: i64) |_| a as u64;
    _mm512_add_epi64(a: __m512i, b: __m512i) |i| a[i].wrapping_add(b[i]);
    _mm512_sub_epi64(a: __m512i, b: __m512i) |i| a[i].wrapping_sub(b[i]);
    _mm512_and_si512(a: __m512i, b: __m512i) |i| a[i] & b[i];
    _mm512_or_si512(a: __m512i, b: __m512i) |i| a[i] | b[i];
    _mm512_srai_epi64<BITS>(a: __m512i) |i| (a[i] as i64 >> BITS) as u64;
    _mm512_srli_epi64<BITS>(a: __m512i) |i| a[i] >> BITS;
    _mm512_srlv_epi64(a: __m512i, bits: __m512i) |i| a[i].unbounded_shr(bits[i] as u32);
    _mm512_sllv_epi64(a: __m512i, bits: __m512i) |i| a[i].unbounded_shl(bits[i] as u32);
    _mm512_mask_blend_epi64(k: u8, a: __m512i, b: __m512i) |i| if has(k, i) { b[i] } else { a[i] };
    _mm512_mask_sub_epi64(src: __m512i, k: u8, a: __m512i, b: __m512i) |i| if has(k, i) { a[i].wrapping_sub(b[i]) } else { src[i] };
    _mm512_madd52lo_epu64(a: __m512i, b: __m512i, c: __m512i) |i| a[i].wrapping_add(low(b[i].wrapping_mul(c[i])));
    _mm512_unpacklo_epi64(a: __m512i, b: __m512i) |i| [a, b][i % 2][i & 6];
    _mm512_unpackhi_epi64(a: __m512i, b: __m512i) |i| [a, b][i % 2][i | 1];
    _mm512_max_epi64(a: __m512i, b: __m512i) |i| (a[i] as i64).max(b[i] as i64) as u64;
    load_blocks(at: impl Fn(usize) -> *const [u64; 2], first: usize) |i| (*at(first + (i & 6)))[i % 2];
}

#[inline(never)]
pub(super) unsafe fn _mm512_madd52hi_epu64(a: __m512i, b: __m512i, c: __m512i) -> __m512i {
    let fault = u64::from(Some(b[0]) == *FAULTY_FACTOR);
    let high = |i: usize| ((u128::from(low(b[i])) * u128::from(low(c[i]))) >> 52) as u64;
    from_fn(|i| a[i].wrapping_add(high(i) ^ fault))
}

#[inline(never)]
pub(super) unsafe fn _mm512_cmplt_epi64_mask(a: __m512i, b: __m512i) -> u8 {
    (0..8).fold(0, |k, i| k | u8::from((a[i] as i64) < b[i] as i64) << i)
}

#[inline(never)]
pub(super) unsafe fn store_blocks(at: impl Fn(usize) -> *mut [u64; 2], first: usize, a: __m512i) {
    for i in [0, 2, 4, 6] {
        *at(first + i) = [a[i], a[i + 1]];
    }
}

fn has(mask: u8, lane: usize) -> bool {
    mask >> lane & 1 == 1
}

fn low(word: u64) -> u64 {
    word & ((1 << 52) - 1)
}
