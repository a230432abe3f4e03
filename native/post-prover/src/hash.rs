//! Poseidon without a witness, for checking Merkle paths.
//!
//! The MDS matrix has the entries 1 / (row + column + width). Multiplied by their common denominator, they are 64-bit integers, so a
//! matrix entry costs four word multiplications instead of a field multiplication's 36. The state then carries a known factor that
//! changes in each round. The round constants are scaled to match, and the factor is removed from the digest.

use std::array::from_fn;
use std::sync::LazyLock;

use blst::{blst_fr, blst_fr_mul, blst_fr_sqr};
use blstrs::Scalar;
use ff::{Field, PrimeField};
use filecoin_hashers::{POSEIDON_CONSTANTS_2, POSEIDON_CONSTANTS_8};
use frames::{Word, is_canonical};
use neptune::poseidon::{Arity, PoseidonConstants};

use crate::scalar::{MODULUS, subtract};

#[cfg(target_arch = "x86_64")]
mod four;

/// The least common multiple of 1 to 25.
const DENOMINATOR: u64 = 26_771_144_400;
/// -1 / modulus mod 2^64.
const MONTGOMERY: u64 = 0xffff_fffe_ffff_ffff;

static BINARY: LazyLock<Hasher<3>> = LazyLock::new(|| Hasher::new(&POSEIDON_CONSTANTS_2));
static OCT: LazyLock<Hasher<9>> = LazyLock::new(|| Hasher::new(&POSEIDON_CONSTANTS_8));

/// Hashes the two or eight children of a Merkle tree node.
pub fn hash_children(children: &[Scalar]) -> Scalar {
    match children.len() {
        2 => BINARY.hash(children),
        _ => OCT.hash(children),
    }
}

/// Hashes each eight nodes of a Merkle tree row into their parent. Returns `None` if a node is not a field element.
pub fn hash_row(children: &[Word]) -> Option<Vec<Word>> {
    assert_eq!(children.len() % 8, 0);
    if !children.iter().all(is_canonical) {
        return None;
    }
    #[cfg(target_arch = "x86_64")]
    if children.len() > 8 && is_x86_feature_detected!("avx2") {
        // SAFETY: the CPU supports the instructions.
        return Some(unsafe { four::hash_row(children) });
    }
    Some(children.chunks(8).map(hash_words).collect())
}

fn hash_words(children: &[Word]) -> Word {
    let children: [Scalar; 8] =
        from_fn(|lane| Scalar::from_repr(children[lane]).expect("the caller checked it"));
    OCT.hash(&children).to_repr()
}

struct Hasher<const W: usize> {
    tag: Scalar,
    first_keys: [Scalar; W],
    matrix: [[u64; W]; W],
    rounds: Vec<Round<W>>,
    /// The inverse of the state's final factor.
    unscale: Scalar,
}

struct Round<const W: usize> {
    /// Set in a partial round. It returns lane 0 to the factor of the lanes that have no S-box.
    rescale: Option<blst_fr>,
    /// The next round's constants, with the factor of the unreduced matrix product.
    keys: [blst_fr; W],
}

impl<const W: usize> Hasher<W> {
    fn new<A: Arity<Scalar>>(constants: &PoseidonConstants<Scalar, A>) -> Self {
        let keys = constants
            .round_constants
            .as_ref()
            .expect("neptune keeps the constants that it generates");
        let invert = |value: Scalar| value.invert().expect("no factor is zero");
        let reduction = invert(Scalar::from(1 << 32).square());
        let partial =
            constants.half_full_rounds..constants.half_full_rounds + constants.partial_rounds;
        let mut factor = Scalar::ONE;
        let mut rounds = Vec::new();
        for round in 0..constants.full_rounds + constants.partial_rounds {
            let fourth = factor.square().square();
            let rescale = partial.contains(&round).then(|| invert(fourth).into());
            if rescale.is_none() {
                factor *= fourth;
            }
            factor *= Scalar::from(DENOMINATOR);
            let key = |lane: usize| keys.get((round + 1) * W + lane).unwrap_or(&Scalar::ZERO);
            rounds.push(Round {
                rescale,
                keys: from_fn(|lane| (factor * key(lane)).into()),
            });
            factor *= reduction;
        }
        Self {
            tag: constants.domain_tag,
            first_keys: from_fn(|lane| keys[lane]),
            matrix: from_fn(|row| from_fn(|column| DENOMINATOR / (row + column + W) as u64)),
            rounds,
            unscale: invert(factor),
        }
    }

    fn hash(&self, children: &[Scalar]) -> Scalar {
        let mut input = [self.tag; W];
        input[1..].copy_from_slice(children);
        let mut state: &mut [blst_fr; W] =
            &mut from_fn(|lane| (input[lane] + self.first_keys[lane]).into());
        let mut next = &mut [blst_fr::default(); W];
        for Round { rescale, keys } in &self.rounds {
            match rescale {
                Some(_) => s_box(&mut state[0], rescale.as_ref()),
                None => state.iter_mut().for_each(|lane| s_box(lane, None)),
            }
            for ((out, row), key) in next.iter_mut().zip(&self.matrix).zip(keys) {
                mix(out, state, row, key);
            }
            std::mem::swap(&mut state, &mut next);
        }
        Scalar::from(state[1]) * self.unscale
    }
}

/// `lane = lane^5 · rescale`.
#[inline(always)]
fn s_box(lane: &mut blst_fr, rescale: Option<&blst_fr>) {
    let mut power = blst_fr::default();
    let (lane, power) = (&raw mut *lane, &raw mut power);
    // SAFETY: the pointers are valid, and blst allows the output to alias an input.
    unsafe {
        blst_fr_sqr(power, lane);
        if let Some(rescale) = rescale {
            blst_fr_mul(lane, lane, rescale);
        }
        blst_fr_sqr(power, power);
        blst_fr_mul(lane, lane, power);
    }
}

/// `out = (key + row · state) / 2^64`. A row sums to less than 2^36, so one step of Montgomery reduction is enough.
#[inline(never)] // Inlined, it spills the whole state to the stack.
fn mix<const W: usize>(out: &mut blst_fr, state: &[blst_fr; W], row: &[u64; W], key: &blst_fr) {
    let wide = u128::from;
    let mut sums = key.l.map(wide);
    for (lane, &entry) in state.iter().zip(row) {
        for (sum, &word) in sums.iter_mut().zip(&lane.l) {
            *sum += wide(word) * wide(entry);
        }
    }
    let multiple = wide((sums[0] as u64).wrapping_mul(MONTGOMERY));
    // Only the modulus's first word is large enough to overflow a sum.
    let mut carry = (sums[0] >> 64) + ((wide(sums[0] as u64) + multiple * wide(MODULUS[0])) >> 64);
    let mut words = [0; 4];
    for index in 1..4 {
        carry += sums[index] + multiple * wide(MODULUS[index]);
        words[index - 1] = carry as u64;
        carry >>= 64;
    }
    words[3] = carry as u64;
    if words.iter().rev().ge(MODULUS.iter().rev()) {
        words = subtract(&words, &MODULUS);
    }
    out.l = words;
}

#[cfg(test)]
mod tests {
    use neptune::Poseidon;

    use super::*;

    #[test]
    fn digests_equal_those_of_neptune() {
        for start in [Scalar::ZERO, -Scalar::ONE] {
            let mut children = [start; 8];
            for round in 0..200 {
                let binary =
                    Poseidon::new_with_preimage(&children[..2], &POSEIDON_CONSTANTS_2).hash();
                let oct = Poseidon::new_with_preimage(&children, &POSEIDON_CONSTANTS_8).hash();
                assert_eq!(hash_children(&children[..2]), binary);
                assert_eq!(hash_children(&children), oct);
                children[round % 8] = oct;
            }
        }
    }

    #[test]
    fn rows_of_any_length_equal_single_hashes() {
        let mut row = vec![[0; 32]; 8];
        row.extend([(-Scalar::ONE).to_repr(); 8]);
        // Every limb is at its maximum.
        row.extend([from_fn(|byte| if byte == 31 { 0x3f } else { 0xff }); 8]);
        while row.len() < 8 * 200 {
            row.push(hash_words(&row[row.len() - 8..]));
        }
        for parents in (0..10).chain([200]) {
            let row = &row[..8 * parents];
            assert_eq!(hash_row(row), Some(row.chunks(8).map(hash_words).collect()));
        }
        row[77] = [0xff; 32];
        assert_eq!(hash_row(&row), None);
    }

    /// Random inputs need the final subtraction once in 2^30 times.
    #[test]
    fn a_sum_that_is_a_multiple_of_the_modulus_reduces_to_zero() {
        let largest = blst_fr {
            l: subtract(&MODULUS, &[1, 0, 0, 0]),
        };
        let row = &OCT.matrix[0];
        let mut out = largest;
        mix(
            &mut out,
            &[largest; 9],
            row,
            &blst_fr {
                l: [row.iter().sum(), 0, 0, 0],
            },
        );
        assert_eq!(out.l, [0; 4]);
    }
}
