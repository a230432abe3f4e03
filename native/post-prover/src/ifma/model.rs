//! The IFMA arithmetic with a scalar model of its instructions. Every build has it, so that tests need no build of their own.

macro_rules! with_features {
    ($function:item) => {
        $function
    };
}

#[path = "field.rs"]
mod field;
mod intrinsics;
#[path = "packing.rs"]
mod packing;
#[path = "points.rs"]
mod points;
#[path = "scalars.rs"]
mod scalars;

pub(crate) use {points::IfmaG1 as G1, points::IfmaG2 as G2, scalars::IfmaScalars as Scalars};

pub(crate) fn is_available() -> bool {
    true
}
