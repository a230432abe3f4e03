//! Field arithmetic of blst, one element at a time: for processors without the instructions of [`crate::ifma`].

use blst::*;

use crate::group::{G1, G2};
use crate::lanes::Lanes;

macro_rules! plain {
    ($(#[$doc:meta])* $name:ident, $point:ty, $affine:ident, $field:ident, $mul:ident, $sqr:ident, $sub:ident, $cneg:ident, $inverse:ident, $one:expr) => {
        $(#[$doc])*
        pub(crate) struct $name;

        impl Lanes for $name {
            type Point = $point;
            const COUNT: usize = 1;
            type Value = $field;

            #[inline(always)]
            unsafe fn one() -> $field {
                $one
            }

            #[inline(always)]
            unsafe fn multiply(out: *mut $field, a: *const $field, b: *const $field) {
                $mul(out, a, b);
            }

            #[inline(always)]
            unsafe fn difference(out: &mut $field, targets: &[*mut $point], sources: &[*const $point]) {
                let target = targets[0].cast::<$affine>();
                let source = sources[0].cast::<$affine>();
                $sub(out, &(*source).x, &(*target).x);
            }

            #[inline(always)]
            unsafe fn add(targets: &[*mut $point], sources: &[*const $point], negative: u8, inverse: &$field) {
                let source = &*sources[0].cast::<$affine>();
                let $affine { x, y } = &mut *targets[0].cast::<$affine>();
                let (mut slope, mut run) = ($field::default(), *x);
                // blst allows the output to alias an input.
                let slope = &raw mut slope;
                $cneg(slope, &source.y, negative != 0);
                $sub(slope, slope, y);
                $mul(slope, slope, inverse);
                // x3 = slope^2 - x1 - x2
                $sqr(x, slope);
                $sub(x, x, &run);
                $sub(x, x, &source.x);
                // y3 = slope · (x1 - x3) - y1
                let run = &raw mut run;
                $sub(run, run, x);
                $mul(slope, slope, run);
                $sub(y, slope, y);
            }

            unsafe fn invert(a: &$field) -> Option<$field> {
                if *a == $field::default() {
                    return None;
                }
                let mut out = $field::default();
                $inverse(&mut out, a);
                Some(out)
            }

            fn import(_: &mut $point) {}

            fn export(_: &mut $point) {}
        }
    };
}

/// 2^384 mod p: one in Montgomery form.
pub(crate) const ONE: blst_fp = blst_fp {
    l: [
        0x7609_0000_0002_fffd,
        0xebf4_000b_c40c_0002,
        0x5f48_9857_53c7_58ba,
        0x77ce_5853_7052_5745,
        0x5c07_1a97_a256_ec6d,
        0x15f6_5ec3_fa80_e493,
    ],
};

plain!(
    /// Coordinates of G1.
    PlainG1, G1, blst_p1_affine, blst_fp, blst_fp_mul, blst_fp_sqr, blst_fp_sub, blst_fp_cneg, blst_fp_inverse, ONE
);
plain!(
    /// Coordinates of G2.
    PlainG2, G2, blst_p2_affine, blst_fp2, blst_fp2_mul, blst_fp2_sqr, blst_fp2_sub, blst_fp2_cneg, blst_fp2_inverse,
    blst_fp2 { fp: [ONE, blst_fp { l: [0; 6] }] }
);
