//! What all arithmetics share of the base field. Elements are six little-endian words.

use blst::blst_fp;

/// 2^384 mod p: one in Montgomery form.
pub(crate) const ONE: blst_fp = blst_fp {
    l: [
        0x7609_0000_0002_fffd,
        0xebf4_000b_c40c_0002,
        0x5f48_9857_53c7_58ba,
        0x77ce_5853_7052_5745,
        0x5c07_1a97_a256_ec6d,
        0x15f6_5ec3_fa80_e493,
    ],
};

pub(crate) const MODULUS: [u64; 6] = [
    0xb9fe_ffff_ffff_aaab,
    0x1eab_fffe_b153_ffff,
    0x6730_d2a0_f6b0_f624,
    0x6477_4b84_f385_12bf,
    0x4b1b_a7b6_434b_acd7,
    0x1a01_11ea_397f_e69a,
];

#[inline]
pub(crate) fn is_reduced(element: &[u64; 6]) -> bool {
    element.iter().rev().lt(MODULUS.iter().rev())
}

/// Brings a lazily reduced element below the modulus.
pub(crate) fn reduce_fully(element: &mut [u64; 6]) {
    while !is_reduced(element) {
        subtract_modulus(element);
    }
}

fn subtract_modulus(element: &mut [u64; 6]) {
    let mut borrow = false;
    for (word, modulus) in element.iter_mut().zip(MODULUS) {
        let (difference, first) = word.overflowing_sub(modulus);
        let (difference, second) = difference.overflowing_sub(u64::from(borrow));
        *word = difference;
        borrow = first | second;
    }
}

/// Inverts the elements with one inversion. Returns `None` if one is zero.
#[cfg(target_arch = "x86_64")]
pub(crate) fn invert_all<const N: usize>(elements: &[blst_fp; N]) -> Option<[blst_fp; N]> {
    let times = |a: &blst_fp, b: &blst_fp| {
        let mut product = blst_fp::default();
        // SAFETY: valid pointers.
        unsafe { blst::blst_fp_mul(&mut product, a, b) };
        product
    };
    let mut all = ONE;
    let mut prefixes = elements.map(|element| {
        let prefix = all;
        all = times(&all, &element);
        prefix
    });
    if all == blst_fp::default() {
        return None;
    }
    let mut inverse = blst_fp::default();
    // SAFETY: valid pointers.
    unsafe { blst::blst_fp_inverse(&mut inverse, &all) };
    for (prefix, element) in prefixes.iter_mut().zip(elements).rev() {
        *prefix = times(prefix, &inverse);
        inverse = times(&inverse, element);
    }
    Some(prefixes)
}
