//! Adds eight pairs of points at once. The formulas are those of [`crate::plain`].
//!
//! Each difference adds a multiple of p that exceeds what it subtracts. A product is below 1.01 p.

use std::array::from_fn;

use blst::blst_fp;

use super::eight::{
    difference, difference_of_three, product, reduce, signed_difference, sum, Eight,
};
use super::packing::{load, store};
use crate::base_field::{invert_all, ONE};
use crate::group::{Affine, G1, G2};
use crate::ifma::{export, import};
use crate::lanes::{negative_lanes, unroll, Addition, Lanes};

/// Words of one base field element.
const WORDS: usize = 6;

macro_rules! lanes {
    ($(#[$doc:meta])* $name:ident, $point:ty, $difference:ident, $add:ident) => {
        $(#[$doc])*
        pub(crate) struct $name;

        impl Lanes for $name {
            type Point = $point;
            const COUNT: usize = 8;
            type Value = Eight;

            unsafe fn one() -> Eight {
                from_elements([ONE; 8])
            }

            #[inline(always)]
            unsafe fn multiply(out: *mut Eight, a: *const Eight, b: *const Eight) {
                multiply(out, a, b);
            }

            unsafe fn invert(a: &Eight) -> Option<Eight> {
                Some(from_elements(invert_all(&to_elements(a))?))
            }

            #[inline(always)]
            unsafe fn difference(out: &mut Eight, group: &[Addition<$point>]) {
                $difference(out, &from_fn(|lane| group[lane].target.cast_const()), &from_fn(|lane| group[lane].source));
            }

            #[inline(always)]
            unsafe fn add(group: &[Addition<$point>], _: &Eight, inverse: &Eight) {
                $add(&from_fn(|lane| group[lane].target), &from_fn(|lane| group[lane].source), negative_lanes(group) as u8, inverse);
            }

            fn import(point: &mut $point) {
                point.elements().iter_mut().for_each(import);
            }

            fn export(point: &mut $point) {
                point.elements().iter_mut().for_each(export);
            }
        }
    };
}

lanes!(
    /// Coordinates of G1.
    IfmaG1, G1, difference_g1, add_g1
);
lanes!(
    /// Coordinates of G2.
    IfmaG2, G2, difference_g2, add_g2
);

with_features!(
    unsafe fn multiply(out: *mut Eight, a: *const Eight, b: *const Eight) {
        *out = product(&*a, &*b);
    }
);

with_features!(
    unsafe fn difference_g1(out: &mut Eight, targets: &[*const G1; 8], sources: &[*const G1; 8]) {
        *out = difference(&load(sources, 0), &load(targets, 0), 2);
    }
);

with_features!(
    unsafe fn add_g1(
        targets: &[*mut G1; 8],
        sources: &[*const G1; 8],
        negative: u8,
        inverse: &Eight,
    ) {
        let places = &targets.map(<*mut G1>::cast_const);
        let (x1, y1) = (load(places, 0), load(places, WORDS));
        let slope = product(
            &signed_difference(&load(sources, WORDS), &y1, negative),
            inverse,
        );
        let x3 = difference_of_three(&product(&slope, &slope), &x1, &load(sources, 0), 2);
        let x3 = reduce(&reduce(&x3, 2), 1);
        let y3 = difference(&product(&slope, &difference(&x1, &x3, 2)), &y1, 2);
        store(targets, 0, &x3);
        store(targets, WORDS, &reduce(&y3, 2));
    }
);

with_features!(
    /// The norm of each difference.
    unsafe fn difference_g2(out: &mut Eight, targets: &[*const G2; 8], sources: &[*const G2; 8]) {
        let real = difference(&load(sources, 0), &load(targets, 0), 2);
        let imaginary = difference(&load(sources, WORDS), &load(targets, WORDS), 2);
        *out = sum(&product(&real, &real), &product(&imaginary, &imaginary));
    }
);

with_features!(
    unsafe fn add_g2(
        targets: &[*mut G2; 8],
        sources: &[*const G2; 8],
        negative: u8,
        inverse: &Eight,
    ) {
        let places = &targets.map(<*mut G2>::cast_const);
        let x1 = [load(places, 0), load(places, WORDS)];
        let x2 = [load(sources, 0), load(sources, WORDS)];
        let y1 = [load(places, 2 * WORDS), load(places, 3 * WORDS)];
        let rise = [
            signed_difference(&load(sources, 2 * WORDS), &y1[0], negative),
            signed_difference(&load(sources, 3 * WORDS), &y1[1], negative),
        ];
        // An element's inverse is its conjugate divided by its norm.
        let inverse = [
            product(&difference(&x2[0], &x1[0], 2), inverse),
            product(&difference(&x1[1], &x2[1], 2), inverse),
        ];
        let slope = multiply_pairs(&rise, &inverse);
        let [real, imaginary] = &slope;
        let squared = [
            product(&sum(real, imaginary), &difference(real, imaginary, 5)),
            product(&sum(real, real), imaginary),
        ];
        let mut run = x1;
        unroll!(part in [0 1] {
            let x3 = difference_of_three(&squared[part], &x1[part], &x2[part], 2);
            let x3 = reduce(&reduce(&x3, 2), 1);
            store(targets, part * WORDS, &x3);
            run[part] = difference(&x1[part], &x3, 2);
        });
        let products = multiply_pairs(&slope, &run);
        unroll!(part in [0 1] {
            let y3 = difference(&products[part], &y1[part], 2);
            store(targets, (2 + part) * WORDS, &reduce(&reduce(&y3, 4), 2));
        });
    }
);

/// Karatsuba's product in the quadratic extension. Its parts are below 4.1 p.
#[inline(always)]
unsafe fn multiply_pairs(a: &[Eight; 2], b: &[Eight; 2]) -> [Eight; 2] {
    let real = product(&a[0], &b[0]);
    let imaginary = product(&a[1], &b[1]);
    let both = product(&sum(&a[0], &a[1]), &sum(&b[0], &b[1]));
    [
        difference(&real, &imaginary, 2),
        difference_of_three(&both, &real, &imaginary, 3),
    ]
}

with_features!(
    /// From blst's form.
    unsafe fn from_elements(mut elements: [blst_fp; 8]) -> Eight {
        for element in &mut elements {
            import(&mut element.l);
        }
        load(&elements.each_ref().map(std::ptr::from_ref), 0)
    }
);

with_features!(
    unsafe fn to_elements(value: &Eight) -> [blst_fp; 8] {
        let mut elements = [blst_fp::default(); 8];
        store(&elements.each_mut().map(std::ptr::from_mut), 0, value);
        for element in &mut elements {
            export(&mut element.l);
        }
        elements
    }
);
