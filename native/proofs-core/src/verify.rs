//! Verifies one partition's proof. The caller must have validated the verifying key.

use anyhow::ensure;
use bellperson::groth16::{self, Proof};
use blstrs::{Bls12, G1Projective, G2Prepared, Gt, Scalar};
use ff::Field;
use filecoin_hashers::Domain;
use filecoin_hashers::poseidon::PoseidonDomain;
use filecoin_proofs::MerkleTreeTrait;
use frames::{PostKind, ProofType, Randomness, Sector};
use group::Curve;
use pairing::{MillerLoopResult, MultiMillerLoop};
use storage_proofs_core::compound_proof::{self, CompoundProof};
use storage_proofs_post::fallback::{FallbackPoStCompound, PublicInputs, PublicSector};

use crate::tree::{prover_id, setup_params, with_tree};
use crate::{CoreError, guarded};

/// A parsed and prepared verifying key.
///
/// bellperson's prepared key holds 255 multiples of each input point. For a 32 GiB WindowPoSt that costs 632 MB and
/// half a minute, and it is no faster than a Pippenger MSM.
pub struct VerifyingKey {
    alpha_beta: Gt,
    neg_gamma: G2Prepared,
    neg_delta: G2Prepared,
    /// One point for the constant one, then one per public input.
    inputs: Vec<G1Projective>,
}

impl VerifyingKey {
    /// Parses a `.vk` file's bytes.
    pub fn parse(bytes: &[u8]) -> Result<Self, CoreError> {
        guarded(|| {
            let mut rest = bytes;
            let key = groth16::VerifyingKey::<Bls12>::read(&mut rest)?;
            ensure!(
                rest.is_empty(),
                "{} unexpected bytes follow the verifying key",
                rest.len()
            );
            Ok(Self {
                alpha_beta: blstrs::pairing(&key.alpha_g1, &key.beta_g2),
                neg_gamma: (-key.gamma_g2).into(),
                neg_delta: (-key.delta_g2).into(),
                inputs: key.ic.iter().map(G1Projective::from).collect(),
            })
        })
    }

    /// e(A, B) = e(alpha, beta) e(sum of the inputs' points, gamma) e(C, delta), with one final exponentiation (Groth 2016,
    /// "On the Size of Pairing-based Non-interactive Arguments", section 3.2).
    fn accepts(&self, proof: &Proof<Bls12>, inputs: &[Scalar]) -> anyhow::Result<bool> {
        let scalars = [&[Scalar::ONE], inputs].concat();
        ensure!(
            scalars.len() == self.inputs.len(),
            "the key is for {} public inputs, not {}",
            self.inputs.len() - 1,
            inputs.len()
        );
        let sum = G1Projective::multi_exp(&self.inputs, &scalars).to_affine();
        let loops = Bls12::multi_miller_loop(&[
            (&proof.a, &proof.b.into()),
            (&sum, &self.neg_gamma),
            (&proof.c, &self.neg_delta),
        ]);
        Ok(loops.final_exponentiation() == self.alpha_beta)
    }
}

/// True if `proof` is valid for these sectors (ascending, at most one partition).
///
/// Both `false` and an error mean that the proof is invalid.
pub fn verify_proof(
    proof_type: ProofType,
    miner: u64,
    randomness: &Randomness,
    sectors: &[Sector],
    proof: &[u8],
    key: &VerifyingKey,
) -> Result<bool, CoreError> {
    guarded(|| {
        with_tree!(
            proof_type.size,
            verify(proof_type, miner, randomness, sectors, proof, key)
        )
    })
}

fn verify<Tree>(
    proof_type: ProofType,
    miner: u64,
    randomness: &Randomness,
    sectors: &[Sector],
    proof: &[u8],
    key: &VerifyingKey,
) -> anyhow::Result<bool>
where
    Tree: 'static + MerkleTreeTrait,
    Tree::Hasher: filecoin_hashers::Hasher<Domain = PoseidonDomain>,
{
    let setup = setup_params(proof_type)?;
    ensure!(!sectors.is_empty(), "no sector to verify");
    ensure!(
        sectors.len() <= proof_type.sectors_max(),
        "{} sectors are more than one partition",
        sectors.len()
    );
    let public = sectors
        .iter()
        .map(|sector| {
            Ok(PublicSector {
                id: sector.number.into(),
                comm_r: PoseidonDomain::try_from_bytes(&sector.comm_r)?,
            })
        })
        .collect::<anyhow::Result<Vec<_>>>()?;
    let public = match proof_type.kind {
        PostKind::Window => public,
        // Laid out as 66 sectors with one challenge each, all of them the same sector.
        PostKind::Winning => vec![public[0].clone(); setup.sector_count],
    };
    let inputs = PublicInputs {
        randomness: PoseidonDomain::try_from_bytes(randomness.bytes())?,
        prover_id: PoseidonDomain::try_from_bytes(&prover_id(miner))?,
        sectors: public,
        k: None,
    };
    let params = FallbackPoStCompound::<Tree>::setup(&compound_proof::SetupParams {
        vanilla_params: setup,
        partitions: None,
        priority: false,
    })?;
    let inputs = FallbackPoStCompound::<Tree>::generate_public_inputs(
        &inputs,
        &params.vanilla_params,
        Some(0),
    )?;
    key.accepts(&Proof::read(proof)?, &inputs)
}

#[cfg(test)]
mod tests {
    use bellperson::groth16::{
        create_random_proof, generate_random_parameters, prepare_verifying_key,
    };
    use bellperson::{Circuit, ConstraintSystem, SynthesisError};
    use rand::SeedableRng;
    use rand::rngs::StdRng;

    use super::*;

    /// Proves knowledge of the square roots of the public inputs.
    #[derive(Clone)]
    struct Roots(Vec<Scalar>);

    impl Circuit<Scalar> for Roots {
        fn synthesize<CS: ConstraintSystem<Scalar>>(
            self,
            cs: &mut CS,
        ) -> Result<(), SynthesisError> {
            for (i, root) in self.0.into_iter().enumerate() {
                let known = cs.alloc(|| format!("root {i}"), || Ok(root))?;
                let square = cs.alloc_input(|| format!("square {i}"), || Ok(root.square()))?;
                cs.enforce(
                    || format!("{i}"),
                    |lc| lc + known,
                    |lc| lc + known,
                    |lc| lc + square,
                );
            }
            Ok(())
        }
    }

    #[test]
    fn verdicts_match_bellperson() {
        let mut rng = StdRng::seed_from_u64(7);
        let roots: Vec<Scalar> = (0..40).map(|i| Scalar::from(i * i)).collect();
        let params = generate_random_parameters::<Bls12, _, _>(Roots(roots.clone()), &mut rng)
            .expect("the circuit is small");
        let theirs = prepare_verifying_key(&params.vk);
        let mut bytes = Vec::new();
        params.vk.write(&mut bytes).expect("a vector takes it");
        let ours = VerifyingKey::parse(&bytes).expect("the library wrote it");

        let proof = create_random_proof(Roots(roots.clone()), &params, &mut rng).expect("it holds");
        let squares: Vec<Scalar> = roots.iter().map(Scalar::square).collect();
        let other =
            create_random_proof(Roots(vec![Scalar::ONE; 40]), &params, &mut rng).expect("it holds");
        let mixed = |a, b, c| Proof { a, b, c };
        let mut wrong = squares.clone();
        wrong[39] += Scalar::ONE;
        for (proof, inputs, holds) in [
            (proof.clone(), &squares, true),
            (proof.clone(), &wrong, false),
            (other.clone(), &squares, false),
            (other.clone(), &vec![Scalar::ONE; 40], true),
            (mixed(proof.c, proof.b, proof.a), &squares, false),
            (mixed(-proof.a, -proof.b, proof.c), &squares, true),
            (mixed(-proof.a, proof.b, proof.c), &squares, false),
            (mixed(proof.a, proof.b, other.c), &squares, false),
        ] {
            let verdict = groth16::verify_proof(&theirs, &proof, inputs).expect("it fits the key");
            assert_eq!(verdict, holds);
            assert_eq!(
                ours.accepts(&proof, inputs).expect("it fits the key"),
                holds
            );
        }
        assert!(ours.accepts(&proof, &squares[1..]).is_err());
        assert!(VerifyingKey::parse(&[&bytes[..], &[0]].concat()).is_err());
    }
}
