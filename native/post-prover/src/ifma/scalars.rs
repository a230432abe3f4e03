//! Eight scalars for FFTs.
//!
//! Five limbs hold 35 times the modulus r. A twiddle factor is below 1.1 r, so its product with a value below 29 r is below 2 r.
//! A butterfly then adds at most 2 r, and a value is below 18 r after eight layers.

use std::array::from_fn;

use blstrs::Scalar;

use super::eight::{difference, product, reduce, sum, Eight, BITS};
use super::packing::{load, store};
use crate::lanes::ScalarLanes;

const LIMBS: usize = 5;

#[derive(Clone, Copy)]
pub(crate) struct IfmaScalars(Eight<LIMBS>);

impl ScalarLanes for IfmaScalars {
    const COUNT: usize = 8;
    const EXTRA_BITS: u32 = (LIMBS * BITS - 256) as u32;

    with_features!(
        unsafe fn load(out: *mut Self, first: *const Scalar, stride: usize) {
            (*out).0 = load(&from_fn(|lane| first.add(lane * stride)), 0);
        }
    );

    with_features!(
        unsafe fn store(&self, first: *mut Scalar, stride: usize) {
            let below_four = reduce(&reduce(&reduce(&self.0, 16), 8), 4);
            let places = from_fn(|lane| first.add(lane * stride));
            store(&places, 0, &reduce(&reduce(&below_four, 2), 1));
        }
    );

    with_features!(
        unsafe fn multiply(out: *mut Self, a: *const Self, b: *const Self) {
            (*out).0 = product(&(*a).0, &(*b).0);
        }
    );

    with_features!(
        unsafe fn butterfly(x: &mut Self, y: &mut Self, w: &Self) {
            let product = product(&y.0, &w.0);
            y.0 = difference(&x.0, &product, 2);
            x.0 = sum(&x.0, &product);
        }
    );
}
