//! The R1CS matrices of one sector, recorded from the rust-fil-proofs circuit.
//!
//! They do not come from our hand-written synthesis, so a proof that verifies is an independent check of that synthesis.

use bellperson::{
    Circuit as _, ConstraintSystem, Index, LinearCombination, SynthesisError, Variable,
};
use blstrs::Scalar;
use ff::Field;
use filecoin_proofs::{MerkleTreeTrait, SectorShapeBase, SectorShapeSub8, SectorShapeTop2};
use post_prover::Circuit;
use storage_proofs_core::api_version::ApiVersion;
use storage_proofs_post::fallback::{PublicParams, Sector};

/// The non-zero entries of a matrix column: row and coefficient.
pub(crate) type Column = Vec<(usize, Scalar)>;

/// Each variable's columns in A, B and C.
pub(crate) struct Matrices {
    /// The constant one comes first.
    pub(crate) inputs: Vec<[Column; 3]>,
    pub(crate) aux: Vec<[Column; 3]>,
    pub(crate) rows: usize,
}

impl Matrices {
    pub(crate) fn record(circuit: &Circuit) -> Self {
        let matrices = match (circuit.shape.sub, circuit.shape.top) {
            (_, true) => Self::synthesize::<SectorShapeTop2>(circuit),
            (true, false) => Self::synthesize::<SectorShapeSub8>(circuit),
            (false, false) => Self::synthesize::<SectorShapeBase>(circuit),
        };
        assert_eq!(
            (matrices.rows, matrices.aux.len(), matrices.inputs.len() - 1),
            (
                circuit.block_rows(),
                circuit.block_aux(),
                circuit.block_inputs()
            ),
            "the library's circuit differs from ours"
        );
        matrices
    }

    fn synthesize<Tree: 'static + MerkleTreeTrait>(circuit: &Circuit) -> Self {
        let sector = Sector::<Tree>::blank_circuit(&PublicParams {
            sector_size: 32 * circuit.shape.leaves(),
            challenge_count: circuit.challenges,
            sector_count: 1,
            api_version: ApiVersion::V1_2_0,
        });
        let mut matrices = Self {
            inputs: vec![Default::default()],
            aux: Vec::new(),
            rows: 0,
        };
        sector
            .synthesize(&mut matrices)
            .expect("recording needs no witness");
        matrices
    }

    fn push_row(&mut self, row: [LinearCombination<Scalar>; 3]) {
        for (matrix, terms) in row.iter().enumerate() {
            for (variable, coefficient) in terms.iter() {
                let columns = match variable.get_unchecked() {
                    Index::Input(index) => &mut self.inputs[index],
                    Index::Aux(index) => &mut self.aux[index],
                };
                if !coefficient.is_zero_vartime() {
                    columns[matrix].push((self.rows, *coefficient));
                }
            }
        }
        self.rows += 1;
    }
}

impl ConstraintSystem<Scalar> for Matrices {
    type Root = Self;

    fn alloc<F, A, AR>(&mut self, _: A, _: F) -> Result<Variable, SynthesisError> {
        self.aux.push(Default::default());
        Ok(Variable::new_unchecked(Index::Aux(self.aux.len() - 1)))
    }

    fn alloc_input<F, A, AR>(&mut self, _: A, _: F) -> Result<Variable, SynthesisError> {
        self.inputs.push(Default::default());
        Ok(Variable::new_unchecked(Index::Input(self.inputs.len() - 1)))
    }

    fn enforce<A, AR, LA, LB, LC>(&mut self, _: A, a: LA, b: LB, c: LC)
    where
        LA: FnOnce(LinearCombination<Scalar>) -> LinearCombination<Scalar>,
        LB: FnOnce(LinearCombination<Scalar>) -> LinearCombination<Scalar>,
        LC: FnOnce(LinearCombination<Scalar>) -> LinearCombination<Scalar>,
    {
        let zero = LinearCombination::zero;
        self.push_row([a(zero()), b(zero()), c(zero())]);
    }

    fn push_namespace<NR, N>(&mut self, _: N) {}

    fn pop_namespace(&mut self) {}

    fn get_root(&mut self) -> &mut Self {
        self
    }
}
