//! Makes the calls of one full partition, with zeros as data: `partition_calls PROOF_TYPE`. Prints how many vectors stayed on the card.
//!
//! sppark's launches and allocations depend only on the sizes. `test/gpu/full-partition.test.ts` checks them on an emulated
//! card that executes nothing. So the parameter file can be sparse, and the host's operands are never touched and take no memory.

#[path = "../../post-prover/tests/common/sparse.rs"]
mod sparse;

use std::alloc::{Layout, alloc_zeroed};
use std::env;
use std::error::Error;

use blstrs::{G1Affine, G2Affine, Scalar};
use frames::{Inclusion, Level, ProofType, Word};
use post_prover::*;
use sppark_kernels::Sppark;

const ZERO: &Word = &[0; 32];

/// # Safety
/// Zero bytes must be a valid `T`.
unsafe fn zeros<T>(count: usize) -> Vec<T> {
    let layout = Layout::array::<T>(count).expect("the size fits");
    assert!(layout.size() > 0);
    let start = unsafe { alloc_zeroed(layout) };
    assert!(!start.is_null());
    unsafe { Vec::from_raw_parts(start.cast(), count, count) }
}

struct Alone;

impl Turns for Alone {
    fn must_give_way(&self) -> bool {
        false
    }

    fn wait_for_turn(&self) {}

    fn end_turn(&self) {}
}

/// The largest calls of a proof whose vectors are on the host. That proof itself would take minutes and 11 GB.
fn calls_from_the_host(kernels: &mut dyn Kernels, circuit: &Circuit) -> Result<(), String> {
    // SAFETY: scalars and points consist of integers.
    let mut values = unsafe { zeros::<Scalar>(1 << circuit.log_domain()) };
    for inverse in [true, false] {
        for coset in [false, true] {
            kernels.fft(&mut values, Fft { inverse, coset })?;
        }
    }
    let chunk_bytes = Options::for_gpu(Memory::Low).chunk_bytes;
    for count in [1, circuit.inputs(), chunk_bytes / size_of::<G1Affine>()] {
        // SAFETY: as above.
        unsafe { kernels.msm_g1(&zeros(count), zeros(count)) }?;
    }
    for count in [1, chunk_bytes / size_of::<G2Affine>()] {
        // SAFETY: as above.
        unsafe { kernels.msm_g2(&zeros(count), zeros(count)) }?;
    }
    Ok(())
}

fn prove(sppark: Sppark, circuit: Circuit) -> Result<Proof, ProveError> {
    let level = |siblings| Level {
        siblings: vec![ZERO; siblings],
        index: 0,
    };
    let mut levels = vec![level(7); circuit.oct_levels()];
    levels.extend(circuit.shape.top.then(|| level(1)));
    let block = Block {
        comm_r: ZERO,
        comm_c: ZERO,
        comm_r_last: ZERO,
        inclusions: &vec![Inclusion { leaf: ZERO, levels }; circuit.challenges],
    };
    let gpu = Gpu {
        kernels: &mut { sppark },
        card: Some(&sppark),
        turns: &Alone,
    };
    let (file, _) = sparse::parameters(&circuit);
    let prover = Prover::open(file.path(), circuit, Options::for_gpu(Memory::Low))?;
    prover.prove_on(
        gpu,
        &[block],
        Padding::Keep,
        &Randomisers::random(),
        &|_| {},
    )
}

fn main() -> Result<(), Box<dyn Error>> {
    let number = env::args().nth(1).and_then(|word| word.parse().ok());
    let proof_type = ProofType::from_number(number.ok_or("the argument is a proof type's number")?);
    let circuit = Circuit::of(proof_type.map_err(|error| error.to_string())?);
    let mut sppark = Sppark::open()?;
    let vectors = match prove(sppark, circuit) {
        // Only a proof whose vectors are on the host decodes the zeros itself.
        Err(ProveError::Parameters(_)) => calls_from_the_host(&mut sppark, &circuit).map(|()| 0)?,
        result => result?.card.expect("a GPU made the proof").vectors,
    };
    println!("{vectors}");
    Ok(())
}
