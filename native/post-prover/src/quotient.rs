//! Computes the quotient polynomial h = (A·B - C) / Z from the values of A, B and C.
//!
//! It takes six FFTs instead of the usual seven. Z is constant on the coset and FFTs are linear, so C's coefficients
//! can be subtracted at the end.

use blstrs::Scalar;
use ff::{Field, PrimeField};
use rayon::prelude::*;

use crate::buffer::Buffer;
use crate::fft::{Fft, invert};
use crate::{ProveError, Signed};

/// The FFTs of one proof.
pub(crate) const FFTS: usize = 6;

/// Takes the values of A and B and returns the coefficients of h as [`Signed`]. `write_c` writes the values of C once B's memory is
/// free. The last coefficient is zero if the constraints hold, and is not part of h.
pub(crate) fn quotient(
    [mut first, mut second]: [Buffer; 2],
    write_c: impl FnOnce(&mut [Scalar]) -> Result<(), ProveError>,
    mut fft: impl FnMut(&mut [Scalar], Fft) -> Result<(), ProveError>,
) -> Result<Buffer, ProveError> {
    let mut fft = |values: &mut [Scalar], inverse, coset| fft(values, Fft { inverse, coset });
    let (a, b) = (first.view_mut::<Scalar>(), second.view_mut::<Scalar>());
    for values in [&mut *a, &mut *b] {
        fft(values, true, false)?;
        fft(values, false, true)?;
    }
    a.par_iter_mut().zip(&*b).for_each(|(a, b)| *a *= b);
    fft(a, true, true)?;
    let c = b;
    write_c(c)?;
    fft(c, true, false)?;
    let z_inverse =
        invert(Scalar::MULTIPLICATIVE_GENERATOR.pow_vartime([a.len() as u64]) - Scalar::ONE);
    a.par_iter_mut().zip(&*c).for_each(|(a, c)| {
        *a -= c;
        *a *= &z_inverse;
    });
    let h = second.view_mut::<Signed>().par_iter_mut();
    h.zip(&*a).for_each(|(h, a)| *h = a.into());
    Ok(second)
}
