//! Randomizes and encodes the three points of a proof.
//!
//! Groth16 blinds A with r and B with s, and needs the MSM over b_g1 only to multiply it by r. We prove with r = 0 and skip that MSM.
//! Then we re-randomize the proof to (A / t, t · B, C). For uniform s and t, the result is distributed like an ordinary proof:
//! A and B are uniform, and the verification equation determines C.

use blst::{
    blst_p1, blst_p1_affine, blst_p1_affine_compress, blst_p2, blst_p2_affine,
    blst_p2_affine_compress,
};
use blstrs::Scalar;
use ff::{Field, PrimeField};
use rand::rngs::OsRng;

use crate::CardUse;
use crate::group::{Affine, G1, G2};
use crate::params_file::Key;

/// Size of an encoded proof.
pub const PROOF_BYTES: usize = 192;

/// A proof, which the caller must verify.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proof {
    /// The three compressed points.
    pub bytes: [u8; PROOF_BYTES],
    /// Describes a wrong result that blst had to compute again.
    pub fault: Option<String>,
    /// `None` on a CPU.
    pub card: Option<CardUse>,
}

/// The blinding factors of one proof.
#[derive(Clone, Copy)]
pub struct Randomisers {
    /// Groth16's s.
    pub s: Scalar,
    /// The re-randomization factor. It must not be zero.
    pub t: Scalar,
}

impl Randomisers {
    /// Draws both from the operating system.
    pub fn random() -> Self {
        Self {
            s: Scalar::random(OsRng),
            t: Scalar::random(OsRng),
        }
    }

    /// Randomisers with t = 1, and the little-endian r and s for which bellperson makes the same proof. Only for comparisons.
    pub fn comparable() -> (Self, [[u8; 32]; 2]) {
        let s = Scalar::random(OsRng);
        (Self { s, t: Scalar::ONE }, [[0; 32], s.to_repr()])
    }
}

/// Takes the MSMs over a, over b_g2, and over h and l together. Returns `None` if a point of the proof is the point at infinity.
///
/// A = (alpha + a) / t, B = t · (beta + b + s · delta), C = h + l + s · (alpha + a).
pub(crate) fn assemble(
    key: &Key,
    mut a: blst_p1,
    mut b: blst_p2,
    mut c: blst_p1,
    Randomisers { s, t }: &Randomisers,
) -> Option<[u8; PROOF_BYTES]> {
    let mut delta = G2::infinity();
    G2::add_point(&mut delta, &key.delta_g2);
    G1::add_point(&mut a, &key.alpha_g1);
    G2::add_point(&mut b, &key.beta_g2);
    G2::add(&mut b, &G2::multiply(&delta, &s.to_repr()));
    G1::add(&mut c, &G1::multiply(&a, &s.to_repr()));
    let a = G1::multiply(&a, &t.invert().expect("t is not zero").to_repr());
    let b = G2::multiply(&b, &t.to_repr());
    let (a, b, c) = (G1::to_affine(&a)?, G2::to_affine(&b)?, G1::to_affine(&c)?);
    let mut proof = [0; PROOF_BYTES];
    // SAFETY: the points are the same words as blst's; outputs of 48, 96 and 48 bytes.
    unsafe {
        blst_p1_affine_compress(
            proof.as_mut_ptr(),
            std::ptr::from_ref(&a).cast::<blst_p1_affine>(),
        );
        blst_p2_affine_compress(
            proof[48..].as_mut_ptr(),
            std::ptr::from_ref(&b).cast::<blst_p2_affine>(),
        );
        blst_p1_affine_compress(
            proof[144..].as_mut_ptr(),
            std::ptr::from_ref(&c).cast::<blst_p1_affine>(),
        );
    }
    Some(proof)
}
