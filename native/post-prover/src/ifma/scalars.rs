//! Scalars for FFTs.
//!
//! Five limbs hold 35 times the modulus r. A twiddle factor is below 1.1 r, so its product with a value below 29 r is below 2 r.
//! A butterfly then adds at most 2 r, and a value is below 18 r after eight layers.

use blstrs::Scalar;

use super::field::{
    BITS, Elements, LANES, carry, difference, normalize, product, reduce_once, reduced_product, sum,
};
use super::packing::{load, store};
use crate::lanes::ScalarLanes;

const LIMBS: usize = 5;

#[derive(Clone, Copy)]
pub(crate) struct IfmaScalars(Elements<LIMBS>);

impl ScalarLanes for IfmaScalars {
    const COUNT: usize = LANES;
    const EXTRA_BITS: u32 = (LIMBS * BITS - 256) as u32;

    with_features!(
        unsafe fn load(out: *mut Self, first: *const Scalar, stride: usize) {
            (*out).0 = load(|lane| first.add(lane * stride), 0);
        }
    );

    with_features!(
        unsafe fn store(&self, first: *mut Scalar, stride: usize) {
            let value = reduce_once(&normalize(self.0));
            store(|lane| first.add(lane * stride), 0, &value);
        }
    );

    unsafe fn multiply(out: *mut Self, a: *const Self, b: *const Self) {
        reduced_product::<LIMBS, false>(&raw mut (*out).0, &raw const (*a).0, &raw const (*b).0);
    }

    with_features!(
        unsafe fn butterfly(x: &mut Self, y: &mut Self, w: &Self) {
            let product = product(&y.0, &w.0);
            y.0 = carry(difference(&x.0, &product, 2));
            x.0 = carry(sum(&x.0, &product));
        }
    );
}
