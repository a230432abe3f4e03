//! Eight field elements side by side.

use std::arch::x86_64::*;
use std::array::from_fn;

use blst::{blst_fp, blst_fp_inverse};

use super::{import, multiply_by, power_of_two, reduce_fully, MODULUS};

const MASK: i64 = (1 << 52) - 1;

/// Eight field elements: limb i of all of them in vector i.
#[derive(Clone, Copy)]
#[repr(C, align(64))]
pub(crate) struct Eight(pub(super) [__m512i; 8]);

/// count · p in limbs.
const fn multiple(count: u64) -> [i64; 8] {
    let mut words = [0u64; 7];
    let mut carry = 0u128;
    let mut i = 0;
    while i < 6 {
        let product = MODULUS[i] as u128 * count as u128 + carry;
        words[i] = product as u64;
        carry = product >> 64;
        i += 1;
    }
    words[6] = carry as u64;
    let mut limbs = [0i64; 8];
    let mut limb = 0;
    while limb < 8 {
        let position = limb * 52;
        let (word, shift) = (position / 64, position % 64);
        let next = if word < 6 { words[word + 1] } else { 0 };
        let pair = words[word] as u128 | (next as u128) << 64;
        limbs[limb] = (pair >> shift) as i64 & MASK;
        limb += 1;
    }
    limbs
}

const P: [[i64; 8]; 5] = [
    multiple(0),
    multiple(1),
    multiple(2),
    multiple(3),
    multiple(4),
];

/// -1/p mod 2^52, by Newton's iteration.
const INVERSE: i64 = {
    let p = MODULUS[0];
    let mut inverse = 1u64;
    let mut i = 0;
    while i < 6 {
        inverse = inverse.wrapping_mul(2u64.wrapping_sub(p.wrapping_mul(inverse)));
        i += 1;
    }
    inverse.wrapping_neg() as i64 & MASK
};

#[inline(always)]
unsafe fn set(value: i64) -> __m512i {
    _mm512_set1_epi64(value)
}

/// Limbs into 0..2^52; limbs may be negative, the number may not.
#[inline(always)]
unsafe fn carry(mut limbs: [__m512i; 8]) -> Eight {
    let mask = set(MASK);
    for i in 0..7 {
        limbs[i + 1] = _mm512_add_epi64(limbs[i + 1], _mm512_srai_epi64::<52>(limbs[i]));
        limbs[i] = _mm512_and_si512(limbs[i], mask);
    }
    Eight(limbs)
}

/// a - b + count · p.
#[inline(always)]
pub(super) unsafe fn difference(a: &Eight, b: &Eight, count: usize) -> Eight {
    carry(from_fn(|i| {
        _mm512_add_epi64(_mm512_sub_epi64(a.0[i], b.0[i]), set(P[count][i]))
    }))
}

#[inline(always)]
pub(super) unsafe fn sum(a: &Eight, b: &Eight) -> Eight {
    carry(from_fn(|i| _mm512_add_epi64(a.0[i], b.0[i])))
}

/// Subtracts count · p in the lanes that are not below it.
#[inline(always)]
pub(super) unsafe fn reduce(a: &Eight, count: usize) -> Eight {
    let reduced = carry(from_fn(|i| _mm512_sub_epi64(a.0[i], set(P[count][i]))));
    let negative = _mm512_movepi64_mask_f(reduced.0[7]);
    Eight(from_fn(|i| {
        _mm512_mask_blend_epi64(negative, reduced.0[i], a.0[i])
    }))
}

/// Lanes below zero. (`_mm512_movepi64_mask` would need AVX-512DQ.)
#[inline(always)]
unsafe fn _mm512_movepi64_mask_f(a: __m512i) -> __mmask8 {
    _mm512_cmplt_epi64_mask(a, _mm512_setzero_si512())
}

/// Montgomery product; a function of its own, since it is 300 instructions.
#[target_feature(enable = "avx512f,avx512ifma")]
#[inline(never)]
#[allow(clippy::needless_range_loop)] // three arrays side by side
pub(super) unsafe fn product(a: &Eight, b: &Eight) -> Eight {
    let zero = _mm512_setzero_si512();
    let p: [__m512i; 8] = from_fn(|i| set(P[1][i]));
    let inverse = set(INVERSE);
    let mut limbs = [zero; 8];
    for i in 0..8 {
        let factor = b.0[i];
        for j in 0..8 {
            limbs[j] = _mm512_madd52lo_epu64(limbs[j], a.0[j], factor);
        }
        let quotient = _mm512_madd52lo_epu64(zero, limbs[0], inverse);
        for j in 0..8 {
            limbs[j] = _mm512_madd52lo_epu64(limbs[j], p[j], quotient);
        }
        let low = _mm512_srli_epi64::<52>(limbs[0]);
        for j in 0..7 {
            limbs[j] = limbs[j + 1];
        }
        limbs[0] = _mm512_add_epi64(limbs[0], low);
        limbs[7] = zero;
        for j in 0..8 {
            limbs[j] = _mm512_madd52hi_epu64(limbs[j], a.0[j], factor);
        }
        for j in 0..8 {
            limbs[j] = _mm512_madd52hi_epu64(limbs[j], p[j], quotient);
        }
    }
    carry(limbs)
}

/// Eight rows of eight words into columns.
#[inline(always)]
unsafe fn transpose(r: [__m512i; 8]) -> [__m512i; 8] {
    let even = [
        _mm512_unpacklo_epi64(r[0], r[1]),
        _mm512_unpacklo_epi64(r[2], r[3]),
        _mm512_unpacklo_epi64(r[4], r[5]),
        _mm512_unpacklo_epi64(r[6], r[7]),
    ];
    let odd = [
        _mm512_unpackhi_epi64(r[0], r[1]),
        _mm512_unpackhi_epi64(r[2], r[3]),
        _mm512_unpackhi_epi64(r[4], r[5]),
        _mm512_unpackhi_epi64(r[6], r[7]),
    ];
    let [c0, c2, c4, c6] = transpose_pairs(even);
    let [c1, c3, c5, c7] = transpose_pairs(odd);
    [c0, c1, c2, c3, c4, c5, c6, c7]
}

#[inline(always)]
unsafe fn transpose_pairs(a: [__m512i; 4]) -> [__m512i; 4] {
    let s0 = _mm512_shuffle_i64x2::<0x88>(a[0], a[1]);
    let s1 = _mm512_shuffle_i64x2::<0xdd>(a[0], a[1]);
    let s2 = _mm512_shuffle_i64x2::<0x88>(a[2], a[3]);
    let s3 = _mm512_shuffle_i64x2::<0xdd>(a[2], a[3]);
    [
        _mm512_shuffle_i64x2::<0x88>(s0, s2),
        _mm512_shuffle_i64x2::<0x88>(s1, s3),
        _mm512_shuffle_i64x2::<0xdd>(s0, s2),
        _mm512_shuffle_i64x2::<0xdd>(s1, s3),
    ]
}

/// Six words per lane into eight limbs.
#[inline(always)]
unsafe fn unpack(w: [__m512i; 6]) -> Eight {
    let mask = set(MASK);
    macro_rules! limb {
        ($low:expr, $right:literal) => {
            _mm512_and_si512(_mm512_srli_epi64::<$right>($low), mask)
        };
        ($low:expr, $right:literal, $high:expr, $left:literal) => {
            _mm512_and_si512(
                _mm512_or_si512(
                    _mm512_srli_epi64::<$right>($low),
                    _mm512_slli_epi64::<$left>($high),
                ),
                mask,
            )
        };
    }
    Eight([
        _mm512_and_si512(w[0], mask),
        limb!(w[0], 52, w[1], 12),
        limb!(w[1], 40, w[2], 24),
        limb!(w[2], 28, w[3], 36),
        limb!(w[3], 16, w[4], 48),
        limb!(w[4], 4),
        limb!(w[4], 56, w[5], 8),
        limb!(w[5], 44),
    ])
}

/// The reverse of [`unpack`]; elements must be below 2^384.
#[inline(always)]
unsafe fn pack(l: &Eight) -> [__m512i; 6] {
    let l = &l.0;
    macro_rules! word {
        ($low:expr, $right:literal, $high:expr, $left:literal) => {
            _mm512_or_si512(
                _mm512_srli_epi64::<$right>($low),
                _mm512_slli_epi64::<$left>($high),
            )
        };
    }
    [
        word!(l[0], 0, l[1], 52),
        word!(l[1], 12, l[2], 40),
        word!(l[2], 24, l[3], 28),
        word!(l[3], 36, l[4], 16),
        _mm512_or_si512(word!(l[4], 48, l[5], 4), _mm512_slli_epi64::<56>(l[6])),
        word!(l[6], 8, l[7], 44),
    ]
}

/// One element per lane, six words at each pointer; reads 64 bytes.
#[inline(always)]
pub(super) unsafe fn load_wide(elements: [*const u64; 8]) -> Eight {
    let c = transpose(from_fn(|lane| _mm512_loadu_si512(elements[lane].cast())));
    unpack([c[0], c[1], c[2], c[3], c[4], c[5]])
}

/// As [`load_wide`], but reads the 64 bytes that end with the element.
#[inline(always)]
pub(super) unsafe fn load_wide_last(elements: [*const u64; 8]) -> Eight {
    let c = transpose(from_fn(|lane| {
        _mm512_loadu_si512(elements[lane].sub(2).cast())
    }));
    unpack([c[2], c[3], c[4], c[5], c[6], c[7]])
}

#[inline(always)]
pub(super) unsafe fn store_wide(elements: [*mut u64; 8], value: &Eight) {
    let w = pack(value);
    let zero = _mm512_setzero_si512();
    let rows = transpose([w[0], w[1], w[2], w[3], w[4], w[5], zero, zero]);
    for (element, row) in elements.iter().zip(rows) {
        _mm512_mask_storeu_epi64(element.cast(), 0x3f, row);
    }
}

#[inline(always)]
pub(super) fn elements<P>(points: &[*const P], index: usize) -> [*const u64; 8] {
    from_fn(|lane| points[lane].cast::<u64>().wrapping_add(6 * index))
}

#[inline(always)]
pub(super) fn elements_mut<P>(points: &[*mut P], index: usize) -> [*mut u64; 8] {
    from_fn(|lane| points[lane].cast::<u64>().wrapping_add(6 * index))
}

/// Limbs of one, times 2^416 mod p.
#[inline(always)]
pub(super) unsafe fn one() -> Eight {
    let mut words = power_of_two(0).l;
    import(&mut words);
    unpack(from_fn(|i| set(words[i] as i64)))
}

/// Inverse of every lane with one inversion of a single element.
#[inline(never)]
#[target_feature(enable = "avx512f,avx512ifma")]
pub(super) unsafe fn invert_lanes(a: &Eight) -> Option<Eight> {
    let mut words = [[0u64; 6]; 8];
    store_wide(from_fn(|lane| words[lane].as_mut_ptr()), a);
    for element in &mut words {
        reduce_fully(element);
        if *element == [0; 6] {
            return None;
        }
    }
    // An element v is stored as v · 2^416, which blst reads as v · 2^32; its inverse must become v^-1 · 2^32: a factor of 2^64.
    let mut products = [words[0]; 8];
    for lane in 1..8 {
        products[lane] = products[lane - 1];
        multiply_by(&mut products[lane], &blst_fp { l: words[lane] });
    }
    let mut inverse = blst_fp::default();
    blst_fp_inverse(&mut inverse, &blst_fp { l: products[7] });
    let mut inverse = inverse.l;
    let mut out = [[0u64; 8]; 8];
    for lane in (0..8).rev() {
        let mut element = inverse;
        if lane > 0 {
            multiply_by(
                &mut element,
                &blst_fp {
                    l: products[lane - 1],
                },
            );
            multiply_by(&mut inverse, &blst_fp { l: words[lane] });
        }
        import(&mut element);
        import(&mut element);
        out[lane][..6].copy_from_slice(&element);
    }
    Some(load_wide(from_fn(|lane| out[lane].as_ptr())))
}

/// ±a - b + 2p, or more; a and b below 2p.
#[inline(always)]
pub(super) unsafe fn subtract_signed(a: &Eight, b: &Eight, negative: u8) -> Eight {
    carry(from_fn(|i| {
        let two = set(P[2][i]);
        let signed = _mm512_mask_sub_epi64(a.0[i], negative, two, a.0[i]);
        _mm512_add_epi64(_mm512_sub_epi64(signed, b.0[i]), two)
    }))
}

#[inline(always)]
pub(super) unsafe fn difference_of_three(a: &Eight, b: &Eight, c: &Eight, count: usize) -> Eight {
    carry(from_fn(|i| {
        let subtrahend = _mm512_add_epi64(b.0[i], c.0[i]);
        _mm512_add_epi64(_mm512_sub_epi64(a.0[i], subtrahend), set(P[count][i]))
    }))
}

/// a - b + 8p, for parts of products.
#[inline(always)]
pub(super) unsafe fn difference_wide(a: &Eight, b: &Eight) -> Eight {
    const EIGHT_P: [i64; 8] = multiple(8);
    carry(from_fn(|i| {
        _mm512_add_epi64(_mm512_sub_epi64(a.0[i], b.0[i]), set(EIGHT_P[i]))
    }))
}
