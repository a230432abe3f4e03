//! The setup's trapdoor, derived from a public seed.

use blstrs::Scalar;
use ff::{Field, PrimeField};
use sha2::{Digest, Sha256};

/// The multiplicative order of tau, a prime factor of r - 1. It is odd, so tau lies outside every FFT domain.
///
/// The h query holds the powers of tau, so it repeats with this period and costs almost nothing to generate.
/// Provers do not look for the repetition and do the same work as with the published parameters.
pub(crate) const TAU_ORDER: usize = 10_177;

/// The five Groth16 secrets.
#[allow(missing_docs)]
pub struct Secrets {
    pub alpha: Scalar,
    pub beta: Scalar,
    pub gamma: Scalar,
    pub delta: Scalar,
    pub tau: Scalar,
}

impl Secrets {
    /// Each secret is the first 31 bytes of SHA-256("poster-node test setup SEED NAME"), read as little-endian.
    /// Tau is the exception: it is the same for every seed.
    pub fn from_seed(seed: u64) -> Self {
        let derive = |name: &str| {
            let mut bytes: [u8; 32] =
                Sha256::digest(format!("poster-node test setup {seed} {name}")).into();
            bytes[31] = 0;
            Scalar::from_repr(bytes).expect("248 bits are below the modulus")
        };
        // The order divides r - 1, so this field division is also the integer division (r - 1) / order.
        let cofactor = (-inverse(Scalar::from(TAU_ORDER as u64))).to_repr();
        let cofactor: Vec<u64> = cofactor
            .as_chunks()
            .0
            .iter()
            .copied()
            .map(u64::from_le_bytes)
            .collect();
        Self {
            alpha: derive("alpha"),
            beta: derive("beta"),
            gamma: derive("gamma"),
            delta: derive("delta"),
            tau: Scalar::MULTIPLICATIVE_GENERATOR.pow_vartime(cofactor),
        }
    }
}

pub(crate) fn inverse(value: Scalar) -> Scalar {
    value.invert().expect("the value is not zero")
}
