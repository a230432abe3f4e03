//! Four Poseidon hashes of arity 8 side by side, with AVX2.
//!
//! An element is nine limbs of 29 bits, so sums of products fit in 64 bits without carries. The limbs hold 261 bits, so no step needs a
//! final subtraction. The powers of two that Montgomery reduction leaves behind join the state's known factor.

use std::arch::x86_64::{
    __m256i, _mm256_add_epi64 as add, _mm256_and_si256 as and, _mm256_mul_epu32 as product,
    _mm256_set1_epi64x, _mm256_setzero_si256 as zero, _mm256_srli_epi64, _mm256_sub_epi64 as sub,
};
use std::array::from_fn;
use std::mem::transmute;
use std::sync::LazyLock;

use blstrs::Scalar;
use ff::{Field, PrimeField};
use filecoin_hashers::POSEIDON_CONSTANTS_8;
use frames::Word;

use super::DENOMINATOR;
use crate::scalar::{MODULUS, subtract};

const WIDTH: usize = 9;
const LIMBS: usize = 9;
const BITS: usize = 29;
const MASK: u64 = (1 << BITS) - 1;

/// One limb of four elements in each vector.
type Four = [__m256i; LIMBS];

static CONSTANTS: LazyLock<Constants> = LazyLock::new(Constants::new);

struct Constants {
    modulus: Four,
    tag: Word,
    first_keys: [Four; WIDTH],
    /// An entry of the MDS matrix depends only on row + column. Each fits in 32 bits.
    diagonals: [__m256i; 2 * WIDTH - 1],
    rounds: Vec<Round>,
    unscale: Four,
}

/// As in the parent module.
struct Round {
    rescale: Option<Four>,
    keys: [[u32; LIMBS]; WIDTH],
}

impl Constants {
    fn new() -> Self {
        let constants = &*POSEIDON_CONSTANTS_8;
        let keys = constants.round_constants.as_ref();
        let keys = keys.expect("neptune keeps the constants that it generates");
        let invert = |value: Scalar| value.invert().expect("no factor is zero");
        let spread = |value: Scalar| pack([limbs(&value.to_repr()); 4]);
        let limb = Scalar::from(1 << BITS);
        let radix = limb.pow_vartime([LIMBS as u64]);
        let (per_product, per_mix) = (invert(radix), invert(limb.square()));
        let partial =
            constants.half_full_rounds..constants.half_full_rounds + constants.partial_rounds;
        let mut factor = Scalar::ONE;
        let mut rounds = Vec::new();
        for round in 0..constants.full_rounds + constants.partial_rounds {
            let fourth = (factor * per_product).square().square();
            let is_partial = partial.contains(&round);
            if !is_partial {
                factor *= fourth;
            }
            factor *= Scalar::from(DENOMINATOR);
            let key = |lane| {
                keys.get((round + 1) * WIDTH + lane)
                    .unwrap_or(&Scalar::ZERO)
            };
            rounds.push(Round {
                rescale: is_partial.then(|| spread(radix * invert(fourth))),
                keys: from_fn(|lane| limbs(&(factor * key(lane)).to_repr())),
            });
            factor *= per_mix;
        }
        let modulus = MODULUS.map(u64::to_le_bytes);
        Self {
            modulus: pack([limbs(modulus.as_flattened()); 4]),
            tag: constants.domain_tag.to_repr(),
            first_keys: from_fn(|lane| spread(keys[lane])),
            diagonals: from_fn(|sum| vector([DENOMINATOR / (sum + WIDTH) as u64; 4])),
            rounds,
            unscale: spread(radix * invert(factor)),
        }
    }
}

/// The children must be field elements.
#[target_feature(enable = "avx2")]
pub(super) fn hash_row(children: &[Word]) -> Vec<Word> {
    let mut parents = Vec::with_capacity(children.len() / 8);
    for group in children.chunks(4 * 8) {
        parents.extend(&hash_four(group, &CONSTANTS)[..group.len() / 8]);
    }
    parents
}

/// Fewer than 32 children are repeated.
#[target_feature(enable = "avx2")]
fn hash_four(children: &[Word], constants: &Constants) -> [Word; 4] {
    let modulus = &constants.modulus;
    let mut state: &mut [Four; WIDTH] = &mut from_fn(|lane| {
        let input = pack(from_fn(|hash| match lane {
            0 => limbs(&constants.tag),
            _ => limbs(&children[(8 * hash + lane - 1) % children.len()]),
        }));
        carried(from_fn(|i| add(input[i], constants.first_keys[lane][i])))
    });
    let mut next = &mut [[zero(); LIMBS]; WIDTH];
    let [mut first, mut second] = [[[zero(); LIMBS]; WIDTH]; 2];
    for Round { rescale, keys } in &constants.rounds {
        // Independent products follow each other, so that the CPU can overlap their chains of carries.
        if let Some(rescale) = rescale {
            square(&mut first[0], &state[0], modulus);
            multiply(&mut first[1], &state[0], rescale, modulus);
            square(&mut second[0], &first[0], modulus);
            multiply(&mut state[0], &first[1], &second[0], modulus);
        } else {
            (0..WIDTH).for_each(|i| square(&mut first[i], &state[i], modulus));
            (0..WIDTH).for_each(|i| square(&mut second[i], &first[i], modulus));
            (0..WIDTH).for_each(|i| multiply(&mut next[i], &second[i], &state[i], modulus));
            std::mem::swap(&mut state, &mut next);
        }
        for (row, (out, key)) in next.iter_mut().zip(keys).enumerate() {
            mix(out, state, &constants.diagonals[row..], key, modulus);
        }
        std::mem::swap(&mut state, &mut next);
    }
    multiply(&mut first[0], &state[1], &constants.unscale, modulus);
    // SAFETY: every bit pattern is valid in both types.
    let digests = unsafe { transmute::<Four, [[u64; 4]; LIMBS]>(first[0]) };
    from_fn(|hash| word(digests.map(|limb| limb[hash])))
}

/// Montgomery multiplication by columns. `$term` adds the products of column `$k` to `$sum`.
macro_rules! montgomery {
    ($out:ident, $modulus:ident, |$sum:ident, $k:ident| $term:block) => {
        montgomery!($out, $modulus, $sum, $k, $term, 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16)
    };
    ($out:ident, $modulus:ident, $sum:ident, $k:ident, $term:block, $($column:literal)*) => {{
        let mut multiples = [zero(); LIMBS];
        let mut carry = zero();
        $({
            let ($k, mut $sum): (usize, _) = ($column, zero());
            $term
            for i in $k.saturating_sub(LIMBS - 1)..$k.min(LIMBS) {
                $sum = add($sum, product(multiples[i], $modulus[$k - i]));
            }
            $sum = add($sum, carry);
            match multiples.get_mut($k) {
                Some(multiple) => (*multiple, carry) = cancel($sum),
                None => ($out[$k % LIMBS], carry) = split($sum),
            }
        })*
        $out[LIMBS - 1] = carry;
    }};
}

/// `out = a · b / 2^261`.
#[target_feature(enable = "avx2")]
#[inline(never)]
fn multiply(out: &mut Four, a: &Four, b: &Four, modulus: &Four) {
    montgomery!(out, modulus, |sum, k| {
        for i in k.saturating_sub(LIMBS - 1)..(k + 1).min(LIMBS) {
            sum = add(sum, product(a[i], b[k - i]));
        }
    });
}

/// `out = a² / 2^261`.
#[target_feature(enable = "avx2")]
#[inline(never)]
fn square(out: &mut Four, a: &Four, modulus: &Four) {
    montgomery!(out, modulus, |sum, k| {
        for i in k.saturating_sub(LIMBS - 1)..k.div_ceil(2) {
            sum = add(sum, product(a[i], a[k - i]));
        }
        sum = add(sum, sum);
        if k % 2 == 0 {
            sum = add(sum, product(a[k / 2], a[k / 2]));
        }
    });
}

/// `out = (key + row · state) / 2^58`. A row sums to less than 2^34.2, so a limb's sum stays below 2^64.
#[target_feature(enable = "avx2")]
#[inline(never)]
fn mix(out: &mut Four, state: &[Four; WIDTH], row: &[__m256i], key: &[u32; LIMBS], modulus: &Four) {
    let mut sums = [zero(); LIMBS];
    for i in 0..LIMBS {
        sums[i] = _mm256_set1_epi64x(key[i].into());
    }
    for (lane, &entry) in state.iter().zip(row) {
        for i in 0..LIMBS {
            sums[i] = add(sums[i], product(lane[i], entry));
        }
    }
    for _ in 0..2 {
        let (multiple, carry) = cancel(sums[0]);
        for i in 1..LIMBS {
            sums[i - 1] = add(sums[i], product(multiple, modulus[i]));
        }
        (sums[0], sums[LIMBS - 1]) = (add(sums[0], carry), zero());
    }
    *out = carried(sums);
}

/// The multiple of the modulus that clears the lowest limb, and the carry. The modulus is 1 in its lowest limb.
#[target_feature(enable = "avx2")]
#[inline]
fn cancel(sum: __m256i) -> (__m256i, __m256i) {
    let (multiple, _) = split(sub(zero(), sum));
    (multiple, split(add(sum, vector([MASK; 4]))).1)
}

/// A limb and its carry.
#[target_feature(enable = "avx2")]
#[inline]
fn split(sum: __m256i) -> (__m256i, __m256i) {
    let carry = _mm256_srli_epi64::<{ BITS as i32 }>(sum);
    (and(sum, vector([MASK; 4])), carry)
}

#[target_feature(enable = "avx2")]
#[inline]
fn carried(mut sums: Four) -> Four {
    for i in 1..LIMBS {
        let (limb, carry) = split(sums[i - 1]);
        (sums[i - 1], sums[i]) = (limb, add(sums[i], carry));
    }
    sums
}

#[inline(always)]
fn vector(values: [u64; 4]) -> __m256i {
    // SAFETY: every bit pattern is valid in both types.
    unsafe { transmute(values) }
}

fn pack(elements: [[u32; LIMBS]; 4]) -> Four {
    from_fn(|i| vector(elements.map(|limbs| limbs[i].into())))
}

fn limbs(bytes: &[u8]) -> [u32; LIMBS] {
    let mut padded = [0; 40];
    padded[..32].copy_from_slice(bytes);
    from_fn(|i| {
        let window = padded[BITS * i / 8..][..8].try_into().expect("eight bytes");
        (u64::from_le_bytes(window) >> (BITS * i % 8) & MASK) as u32
    })
}

/// The canonical bytes of a value below twice the modulus.
fn word(limbs: [u64; LIMBS]) -> Word {
    let mut wide = [0; 5];
    for (i, limb) in limbs.into_iter().enumerate() {
        let shifted = u128::from(limb) << (BITS * i % 64);
        wide[BITS * i / 64] |= shifted as u64;
        wide[BITS * i / 64 + 1] |= (shifted >> 64) as u64;
    }
    let mut words = from_fn(|i| wide[i]);
    if words.iter().rev().ge(MODULUS.iter().rev()) {
        words = subtract(&words, &MODULUS);
    }
    from_fn(|byte| words[byte / 8].to_le_bytes()[byte % 8])
}
