//! Adds one pair of points in each lane. The formulas are those of [`crate::plain`].
//!
//! Limbs of products are balanced, limbs of a difference of coordinates stay below 2^48, and limbs of ±y2 - y1 below 2^49.

use std::mem::MaybeUninit;

use blst::blst_fp;

use super::field::{
    Elements, LANES, balance, difference, multiply, product, product_into, reduce, reduce_into,
    signed_difference, square, sum,
};
use super::packing::{load, load_difference, store};
use super::{add, sub};
use crate::base_field::reduce_fully as export;
use crate::group::{G1, G2};
use crate::lanes::{Addition, negative_lanes, sources, targets, vector_lanes};

vector_lanes!(
    /// Coordinates of G1.
    FmaG1,
    G1,
    difference_g1,
    add_g1
);
vector_lanes!(
    /// Coordinates of G2.
    FmaG2,
    G2,
    difference_g2,
    add_g2
);

/// Points already have the form of this arithmetic.
fn import(_: &mut [u64; 6]) {}

with_features!(
    unsafe fn difference_g1(out: &mut Elements, group: &[Addition<G1>; LANES]) {
        *out = load_difference(group, 0);
    }
);

with_features!(
    unsafe fn add_g1(group: &[Addition<G1>; LANES], run: &Elements, inverse: &Elements) {
        let (targets, sources) = (targets(group), sources(group));
        let negative = negative_lanes(group);
        let y1 = load(targets, 1);
        let rise = signed_difference(&load(sources, 1), &y1, negative);
        let slope = product(&rise, inverse);
        let x1 = load(targets, 0);
        let both = sum(&sum(&x1, &x1), run);
        let x3 = difference(&square(&slope), &both);
        let x3 = store(targets, 0, &x3);
        let y3 = difference(&product(&slope, &difference(&x1, &x3)), &y1);
        store(targets, 1, &y3);
    }
);

with_features!(
    /// The norm of each difference.
    unsafe fn difference_g2(out: &mut Elements, group: &[Addition<G2>; LANES]) {
        let mut squares = [MaybeUninit::uninit(); 2];
        for (index, square) in squares.iter_mut().enumerate() {
            let part = load_difference(group, index);
            product_into::<8, true>(square.as_mut_ptr(), &part, &part);
        }
        reduce_into(
            out,
            &sum(squares[0].assume_init_ref(), squares[1].assume_init_ref()),
        );
    }
);

with_features!(
    unsafe fn add_g2(group: &[Addition<G2>; LANES], _norm: &Elements, inverse: &Elements) {
        let (targets, sources) = (targets(group), sources(group));
        let negative = negative_lanes(group);
        let x1 = [load(targets, 0), load(targets, 1)];
        let x2 = [load(sources, 0), load(sources, 1)];
        let y1 = [load(targets, 2), load(targets, 3)];
        let rise = [
            balance(&signed_difference(&load(sources, 2), &y1[0], negative)),
            balance(&signed_difference(&load(sources, 3), &y1[1], negative)),
        ];
        // An element's inverse is its conjugate divided by its norm.
        let inverse = [
            product(&difference(&x2[0], &x1[0]), inverse),
            product(&difference(&x1[1], &x2[1]), inverse),
        ];
        let slope = multiply_pairs(&rise, &inverse);
        let [real, imaginary] = &slope;
        let squared = [
            product(&sum(real, imaginary), &difference(real, imaginary)),
            product(&sum(real, real), imaginary),
        ];
        let mut run = x1;
        for part in 0..2 {
            let x3 = difference(&squared[part], &sum(&x1[part], &x2[part]));
            let x3 = store(targets, part, &x3);
            run[part] = balance(&difference(&x1[part], &x3));
        }
        for (part, product) in multiply_pairs(&slope, &run).iter().enumerate() {
            let y3 = difference(product, &y1[part]);
            store(targets, 2 + part, &y3);
        }
    }
);

with_features!(
    /// Karatsuba's product in the quadratic extension, for balanced limbs.
    unsafe fn multiply_pairs(a: &[Elements; 2], b: &[Elements; 2]) -> [Elements; 2] {
        let mut products = [MaybeUninit::uninit(); 3];
        let [real, imaginary, both] = products.each_mut().map(MaybeUninit::as_mut_ptr);
        product_into::<8, false>(real, &a[0], &b[0]);
        product_into::<8, false>(imaginary, &a[1], &b[1]);
        product_into::<8, false>(both, &sum(&a[0], &a[1]), &sum(&b[0], &b[1]));
        for half in 0..2 {
            for k in 0..16 {
                let (first, second) = ((*real)[half][k], (*imaginary)[half][k]);
                (*real)[half][k] = sub(first, second);
                (*both)[half][k] = sub((*both)[half][k], add(first, second));
            }
        }
        [reduce(real), reduce(both)]
    }
);

with_features!(
    unsafe fn from_elements(elements: [blst_fp; LANES]) -> Elements {
        balance(&load(|lane| &raw const elements[lane], 0))
    }
);

with_features!(
    unsafe fn to_elements(value: &Elements) -> [blst_fp; LANES] {
        let mut elements = [blst_fp::default(); LANES];
        let first = elements.as_mut_ptr();
        store(|lane| first.add(lane), 0, value);
        for element in &mut elements {
            export(&mut element.l);
        }
        elements
    }
);
