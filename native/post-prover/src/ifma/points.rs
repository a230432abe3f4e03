//! Adds eight pairs of points at once.

use std::arch::x86_64::_mm512_setzero_si512;
use std::array::from_fn;

use super::eight::{
    difference, difference_of_three, difference_wide, elements, elements_mut, invert_lanes,
    load_wide, load_wide_last, one, product, reduce, store_wide, subtract_signed, sum, Eight,
};
use super::{export, import};
use crate::group::{Affine, G1, G2};
use crate::lanes::Lanes;

/// Coordinate arithmetic with lazy reduction. The bounds hold only for the order of calls in the point addition below.
pub(crate) trait Coordinates: 'static {
    type Point: Affine;
    type Value: Copy;

    unsafe fn one() -> Self::Value;
    /// x of each point.
    unsafe fn load_x(points: &[*const Self::Point]) -> Self::Value;
    /// x and y of each point.
    unsafe fn load(points: &[*const Self::Point]) -> (Self::Value, Self::Value);
    /// Stores points made by [`Coordinates::third_x`] and [`Coordinates::third_y`].
    unsafe fn store(points: &[*mut Self::Point], x: &Self::Value, y: &Self::Value);
    unsafe fn multiply(a: &Self::Value, b: &Self::Value) -> Self::Value;
    unsafe fn square(a: &Self::Value) -> Self::Value;
    /// a - b of two coordinates.
    unsafe fn subtract(a: &Self::Value, b: &Self::Value) -> Self::Value;
    /// a - b, or -a - b in the lanes whose bit is set.
    unsafe fn subtract_signed(a: &Self::Value, b: &Self::Value, negative: u8) -> Self::Value;
    /// slope^2 - x1 - x2.
    unsafe fn third_x(square: &Self::Value, x1: &Self::Value, x2: &Self::Value) -> Self::Value;
    /// product - y1.
    unsafe fn third_y(product: &Self::Value, y1: &Self::Value) -> Self::Value;
    unsafe fn invert(a: &Self::Value) -> Option<Self::Value>;
}

impl<C: Coordinates> Lanes for C {
    type Point = C::Point;
    const COUNT: usize = 8;
    type Value = C::Value;

    #[inline(always)]
    unsafe fn one() -> C::Value {
        C::one()
    }

    #[inline(always)]
    unsafe fn multiply(out: *mut C::Value, a: *const C::Value, b: *const C::Value) {
        *out = C::multiply(&*a, &*b);
    }

    #[inline(always)]
    unsafe fn invert(a: &C::Value) -> Option<C::Value> {
        C::invert(a)
    }

    #[inline(always)]
    unsafe fn difference(
        out: &mut C::Value,
        targets: &[*mut C::Point],
        sources: &[*const C::Point],
    ) {
        let targets: [_; 8] = from_fn(|lane| targets[lane].cast_const());
        *out = C::subtract(&C::load_x(sources), &C::load_x(&targets));
    }

    #[inline(always)]
    unsafe fn add(
        targets: &[*mut C::Point],
        sources: &[*const C::Point],
        negative: u8,
        inverse: &C::Value,
    ) {
        let places: [_; 8] = from_fn(|lane| targets[lane].cast_const());
        let (x1, y1) = C::load(&places);
        let (x2, y2) = C::load(sources);
        let slope = C::multiply(&C::subtract_signed(&y2, &y1, negative), inverse);
        let x3 = C::third_x(&C::square(&slope), &x1, &x2);
        let y3 = C::third_y(&C::multiply(&slope, &C::subtract(&x1, &x3)), &y1);
        C::store(targets, &x3, &y3);
    }

    fn import(point: &mut C::Point) {
        point.elements().iter_mut().for_each(import);
    }

    fn export(point: &mut C::Point) {
        point.elements().iter_mut().for_each(export);
    }
}

/// Coordinates of G1.
pub(crate) struct IfmaG1;

impl Coordinates for IfmaG1 {
    type Point = G1;
    type Value = Eight;

    #[inline(always)]
    unsafe fn one() -> Eight {
        one()
    }

    #[inline(always)]
    unsafe fn load_x(points: &[*const G1]) -> Eight {
        load_wide(elements(points, 0))
    }

    #[inline(always)]
    unsafe fn load(points: &[*const G1]) -> (Eight, Eight) {
        (
            load_wide(elements(points, 0)),
            load_wide_last(elements(points, 1)),
        )
    }

    #[inline(always)]
    unsafe fn store(points: &[*mut G1], x: &Eight, y: &Eight) {
        store_wide(elements_mut(points, 0), x);
        store_wide(elements_mut(points, 1), y);
    }

    #[inline(always)]
    unsafe fn multiply(a: &Eight, b: &Eight) -> Eight {
        product(a, b)
    }

    #[inline(always)]
    unsafe fn square(a: &Eight) -> Eight {
        product(a, a)
    }

    #[inline(always)]
    unsafe fn subtract(a: &Eight, b: &Eight) -> Eight {
        difference(a, b, 2)
    }

    #[inline(always)]
    unsafe fn subtract_signed(a: &Eight, b: &Eight, negative: u8) -> Eight {
        subtract_signed(a, b, negative)
    }

    #[inline(always)]
    unsafe fn third_x(square: &Eight, x1: &Eight, x2: &Eight) -> Eight {
        let x = difference_of_three(square, x1, x2, 2);
        reduce(&reduce(&x, 2), 1)
    }

    #[inline(always)]
    unsafe fn third_y(product: &Eight, y1: &Eight) -> Eight {
        reduce(&difference(product, y1, 2), 2)
    }

    #[inline(always)]
    unsafe fn invert(a: &Eight) -> Option<Eight> {
        invert_lanes(a)
    }
}

/// Eight elements of the quadratic extension.
#[derive(Clone, Copy)]
pub(crate) struct EightPairs(Eight, Eight);

/// Coordinates of G2. A product's parts stay below 4.1p: three products of one field, their differences made positive.
pub(crate) struct IfmaG2;

impl IfmaG2 {
    #[inline(always)]
    unsafe fn each(a: &EightPairs, f: impl Fn(&Eight) -> Eight) -> EightPairs {
        EightPairs(f(&a.0), f(&a.1))
    }
}

impl Coordinates for IfmaG2 {
    type Point = G2;
    type Value = EightPairs;

    #[inline(always)]
    unsafe fn one() -> EightPairs {
        EightPairs(one(), Eight([_mm512_setzero_si512(); 8]))
    }

    #[inline(always)]
    unsafe fn load_x(points: &[*const G2]) -> EightPairs {
        EightPairs(
            load_wide(elements(points, 0)),
            load_wide(elements(points, 1)),
        )
    }

    #[inline(always)]
    unsafe fn load(points: &[*const G2]) -> (EightPairs, EightPairs) {
        (
            Self::load_x(points),
            EightPairs(
                load_wide(elements(points, 2)),
                load_wide_last(elements(points, 3)),
            ),
        )
    }

    #[inline(always)]
    unsafe fn store(points: &[*mut G2], x: &EightPairs, y: &EightPairs) {
        for (index, value) in [&x.0, &x.1, &y.0, &y.1].into_iter().enumerate() {
            store_wide(elements_mut(points, index), value);
        }
    }

    #[inline(always)]
    unsafe fn multiply(a: &EightPairs, b: &EightPairs) -> EightPairs {
        let real = product(&a.0, &b.0);
        let imaginary = product(&a.1, &b.1);
        let both = product(&sum(&a.0, &a.1), &sum(&b.0, &b.1));
        EightPairs(
            difference(&real, &imaginary, 2),
            difference_of_three(&both, &real, &imaginary, 3),
        )
    }

    #[inline(always)]
    unsafe fn square(a: &EightPairs) -> EightPairs {
        // (a0 + a1)(a0 - a1) and 2 a0 a1; parts of a are below 5p.
        let imaginary = product(&a.0, &a.1);
        EightPairs(
            product(&sum(&a.0, &a.1), &difference_wide(&a.0, &a.1)),
            sum(&imaginary, &imaginary),
        )
    }

    #[inline(always)]
    unsafe fn subtract(a: &EightPairs, b: &EightPairs) -> EightPairs {
        EightPairs(difference(&a.0, &b.0, 2), difference(&a.1, &b.1, 2))
    }

    #[inline(always)]
    unsafe fn subtract_signed(a: &EightPairs, b: &EightPairs, negative: u8) -> EightPairs {
        EightPairs(
            subtract_signed(&a.0, &b.0, negative),
            subtract_signed(&a.1, &b.1, negative),
        )
    }

    #[inline(always)]
    unsafe fn third_x(square: &EightPairs, x1: &EightPairs, x2: &EightPairs) -> EightPairs {
        let x = EightPairs(
            difference_of_three(&square.0, &x1.0, &x2.0, 2),
            difference_of_three(&square.1, &x1.1, &x2.1, 2),
        );
        Self::each(&x, |x| reduce(&reduce(&reduce(x, 4), 2), 1))
    }

    #[inline(always)]
    unsafe fn third_y(product: &EightPairs, y1: &EightPairs) -> EightPairs {
        let y = EightPairs(
            difference(&product.0, &y1.0, 2),
            difference(&product.1, &y1.1, 2),
        );
        Self::each(&y, |y| reduce(&reduce(y, 4), 2))
    }

    #[inline(always)]
    unsafe fn invert(a: &EightPairs) -> Option<EightPairs> {
        // (a0 - a1 i) / (a0^2 + a1^2)
        let norm = sum(&product(&a.0, &a.0), &product(&a.1, &a.1));
        let inverse = invert_lanes(&norm)?;
        let zero = Eight([_mm512_setzero_si512(); 8]);
        Some(EightPairs(
            product(&a.0, &inverse),
            difference(&zero, &product(&a.1, &inverse), 2),
        ))
    }
}
