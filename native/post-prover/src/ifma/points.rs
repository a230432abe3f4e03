//! Adds one pair of points in each lane. The formulas are those of [`crate::plain`].
//!
//! A stored coordinate is below 2p, and a product below 1.01 p. Each difference adds a multiple of p that exceeds what it subtracts.

use blst::blst_fp;

use super::field::{
    Elements, LANES, carry, difference, normalize, product, reduce_once, reduced_product, square,
    sum, with_signs,
};
use super::packing::{load, store};
use crate::base_field::ONE;
use crate::group::{G1, G2};
use crate::ifma::{export, import};
use crate::lanes::{Addition, negative_lanes, sources, targets, unroll, vector_lanes};

vector_lanes!(
    /// Coordinates of G1.
    IfmaG1,
    G1,
    difference_g1,
    add_g1
);
vector_lanes!(
    /// Coordinates of G2.
    IfmaG2,
    G2,
    difference_g2,
    add_g2
);

#[inline(always)]
unsafe fn multiply(out: *mut Elements, a: *const Elements, b: *const Elements) {
    reduced_product::<8, false>(out, a, b);
}

/// The elements of the sources minus those of the targets. The result is below 4p.
#[inline(always)]
unsafe fn load_difference<P>(group: &[Addition<P>; LANES], index: usize) -> Elements {
    let (targets, sources) = (targets(group), sources(group));
    carry(difference(&load(sources, index), &load(targets, index), 2))
}

/// The elements of the sources, with the signs of the additions, minus `y1`. The result is below 6p.
#[inline(always)]
unsafe fn load_rise<P>(group: &[Addition<P>; LANES], index: usize, y1: &Elements) -> Elements {
    let y2 = with_signs(&load(sources(group), index), negative_lanes(group));
    carry(difference(&y2, y1, 4))
}

with_features!(
    unsafe fn difference_g1(out: &mut Elements, group: &[Addition<G1>; LANES]) {
        *out = load_difference(group, 0);
    }
);

with_features!(
    unsafe fn add_g1(group: &[Addition<G1>; LANES], run: &Elements, inverse: &Elements) {
        let targets = targets(group);
        let y1 = load(targets, 1);
        let slope = product(&load_rise(group, 1, &y1), inverse);
        let x1 = load(targets, 0);
        let x3 = normalize(difference(&square(&slope), &sum(&sum(&x1, &x1), run), 6));
        let back = carry(difference(&x1, &x3, 2));
        store(targets, 0, &x3);
        let y3 = normalize(difference(&product(&slope, &back), &y1, 2));
        store(targets, 1, &y3);
    }
);

with_features!(
    /// The norm of each difference.
    unsafe fn difference_g2(out: &mut Elements, group: &[Addition<G2>; LANES]) {
        let real = square(&load_difference(group, 0));
        *out = carry(sum(&real, &square(&load_difference(group, 1))));
    }
);

with_features!(
    unsafe fn add_g2(group: &[Addition<G2>; LANES], _norm: &Elements, inverse: &Elements) {
        let (targets, sources) = (targets(group), sources(group));
        let x1 = [load(targets, 0), load(targets, 1)];
        let x2 = [load(sources, 0), load(sources, 1)];
        let y1 = [load(targets, 2), load(targets, 3)];
        let rise = [load_rise(group, 2, &y1[0]), load_rise(group, 3, &y1[1])];
        // An element's inverse is its conjugate divided by its norm.
        let inverse = [
            product(&carry(difference(&x2[0], &x1[0], 2)), inverse),
            product(&carry(difference(&x1[1], &x2[1], 2)), inverse),
        ];
        let [real, imaginary] = multiply_pairs(&rise, &inverse);
        let slope = [carry(real), carry(imaginary)];
        let [real, imaginary] = &slope;
        let half_imaginary = product(real, imaginary);
        let squared = [
            product(
                &carry(sum(real, imaginary)),
                &carry(difference(real, imaginary, 5)),
            ),
            sum(&half_imaginary, &half_imaginary),
        ];
        let mut back = x1;
        unroll!(part in [0 1] {
            let x3 = normalize(difference(&squared[part], &sum(&x1[part], &x2[part]), 4));
            store(targets, part, &x3);
            back[part] = carry(difference(&x1[part], &x3, 2));
        });
        let products = multiply_pairs(&slope, &back);
        unroll!(part in [0 1] {
            store(targets, 2 + part, &normalize(difference(&products[part], &y1[part], 2)));
        });
    }
);

/// Karatsuba's product in the quadratic extension. Its parts are below 4.1 p, and not carried.
#[inline(always)]
unsafe fn multiply_pairs(a: &[Elements; 2], b: &[Elements; 2]) -> [Elements; 2] {
    let real = product(&a[0], &b[0]);
    let imaginary = product(&a[1], &b[1]);
    let both = product(&carry(sum(&a[0], &a[1])), &carry(sum(&b[0], &b[1])));
    [
        difference(&real, &imaginary, 2),
        difference(&both, &sum(&real, &imaginary), 3),
    ]
}

/// 2^448 mod p. A product with it converts from blst's form.
const FROM_BLST: blst_fp = blst_fp {
    l: [
        0x42b7_fde3_7dba_9366,
        0x7784_894e_2752_5bc3,
        0xb2b9_1b9d_c1f5_b1e9,
        0x206f_497d_fcaf_b872,
        0x5941_37cc_89a9_b0bb,
        0x0411_cd9d_20d7_e399,
    ],
};

with_features!(
    unsafe fn from_elements(elements: [blst_fp; LANES]) -> Elements {
        let value = load(|lane| &raw const elements[lane], 0);
        product(&value, &load(|_| &FROM_BLST, 0))
    }
);

with_features!(
    unsafe fn to_elements(value: &Elements) -> [blst_fp; LANES] {
        let mut elements = [blst_fp::default(); LANES];
        let first = elements.as_mut_ptr();
        let value = reduce_once(&product(value, &load(|_| &ONE, 0)));
        store(|lane| first.add(lane), 0, &value);
        elements
    }
);
