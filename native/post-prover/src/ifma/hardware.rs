//! The IFMA arithmetic with the CPU's instructions.

mod intrinsics {
    pub(super) use std::arch::x86_64::*;

    pub(super) use crate::fma::avx512::{load_blocks, store_blocks};
}

macro_rules! with_features {
    ($function:item) => {
        #[target_feature(enable = "avx512f,avx512ifma")]
        $function
    };
}

#[path = "field.rs"]
mod field;
#[path = "packing.rs"]
mod packing;
#[path = "points.rs"]
mod points;
#[path = "scalars.rs"]
mod scalars;

pub(crate) use {points::IfmaG1 as G1, points::IfmaG2 as G2, scalars::IfmaScalars as Scalars};

pub(crate) fn is_available() -> bool {
    is_x86_feature_detected!("avx512f") && is_x86_feature_detected!("avx512ifma")
}
