//! Makes the kernel calls of one full partition, with zeros as data: `partition_calls PROOF_TYPE`.
//!
//! sppark's launches and allocations depend only on the sizes. `test/gpu/full-partition.test.ts` checks them on an emulated
//! card that executes nothing, so the data is never touched and takes no memory.

use std::alloc::{Layout, alloc_zeroed};
use std::env;

use blstrs::{G1Affine, G2Affine, Scalar};
use frames::ProofType;
use post_prover::{Circuit, Fft, Kernels};
use sppark_kernels::Sppark;

/// # Safety
/// Zero bytes must be a valid `T`.
unsafe fn zeros<T>(count: usize) -> Vec<T> {
    let layout = Layout::array::<T>(count).expect("the size fits");
    assert!(layout.size() > 0);
    let start = unsafe { alloc_zeroed(layout) };
    assert!(!start.is_null());
    unsafe { Vec::from_raw_parts(start.cast(), count, count) }
}

fn main() -> Result<(), String> {
    let number = env::args().nth(1).and_then(|word| word.parse().ok());
    let proof_type = ProofType::from_number(number.ok_or("the argument is a proof type's number")?);
    let circuit = Circuit::of(proof_type.map_err(|error| error.to_string())?);

    // SAFETY: scalars and points consist of integers.
    let mut values = unsafe { zeros::<Scalar>(1 << circuit.log_domain()) };
    for inverse in [true, false] {
        for coset in [false, true] {
            Sppark.fft(&mut values, Fft { inverse, coset })?;
        }
    }
    let (in_g1, in_g2) = circuit.gpu_msm_lengths();
    for count in in_g1 {
        // SAFETY: as above.
        unsafe { Sppark.msm_g1(&zeros::<G1Affine>(count), zeros(count)) }?;
    }
    for count in in_g2 {
        // SAFETY: as above.
        unsafe { Sppark.msm_g2(&zeros::<G2Affine>(count), zeros(count)) }?;
    }
    Ok(())
}
