//! Computes the quotient polynomial h = (A·B - C) / Z from the values of A, B and C.
//!
//! It takes six FFTs instead of the usual seven. Z is constant on the coset and FFTs are linear, so C's coefficients
//! can be subtracted at the end.

use blstrs::Scalar;
use ff::{Field, PrimeField};

use crate::Circuit;
use crate::device::Device;
use crate::fft::{Fft, invert};

/// The FFTs of one proof.
pub(crate) const FFTS: usize = 6;

const TO_COEFFICIENTS: Fft = Fft {
    inverse: true,
    coset: false,
};
const TO_COSET: Fft = Fft {
    inverse: false,
    coset: true,
};
const FROM_COSET: Fft = Fft {
    inverse: true,
    coset: true,
};

/// Takes the values of A and B, and leaves the coefficients of h on the device. The last coefficient is zero if the constraints hold,
/// and is not part of h.
pub(crate) fn quotient<D: Device>(
    device: &mut D,
    circuit: &Circuit,
    [mut a, mut b]: [D::Vector; 2],
) -> Result<(), D::Error> {
    for values in [&mut a, &mut b] {
        device.fft(values, TO_COEFFICIENTS)?;
        device.fft(values, TO_COSET)?;
    }
    device.multiply(&mut a, &b)?;
    device.fft(&mut a, FROM_COSET)?;
    let mut c = device.row_c(b)?;
    device.fft(&mut c, TO_COEFFICIENTS)?;
    let z = Scalar::MULTIPLICATIVE_GENERATOR.pow_vartime([1 << circuit.log_domain()]) - Scalar::ONE;
    device.set_quotient(a, c, invert(z))
}
