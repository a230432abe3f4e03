//! A Groth16 prover for the WindowPoSt and WinningPoSt circuits.
//!
//! bellperson proves any circuit; this crate is specialized. Synthesis is written by hand, points are streamed from the parameter
//! file, and MSMs add affine points with shared inversions. FFTs and MSMs use 8 or 16 lanes on CPUs with AVX2 or AVX-512.
//! For matching randomisers the proof equals bellperson's bit for bit, which the tests check for every tree shape.

mod arithmetic;
mod assignment;
mod base_field;
mod batch;
mod bucket_set;
mod buckets;
mod buffer;
mod card;
mod chunk_sum;
mod chunks;
mod circuit;
mod cpu_msm;
mod density;
mod device;
mod error;
mod fft;
mod fixed_base;
mod fma;
mod group;
mod hash;
mod host;
mod ifma;
mod kernels;
mod lanes;
mod msm;
mod options;
mod parameters;
mod params_file;
mod plain;
mod poseidon;
mod progress;
mod proof;
mod prover;
mod quotient;
mod read_ahead;
mod scalar;
mod schedule;
mod shared;
mod sums;
mod synthesis;
mod terms;
mod trace;
mod windows;

pub use arithmetic::Arithmetic;
pub use card::{Address, Card, CardResult, Group, STAGING_SCALARS, Selection};
pub use circuit::Circuit;
pub use density::Density;
pub use error::ProveError;
pub use fft::Fft;
pub use fixed_base::{FixedBase, SetupPoint};
pub use group::{Affine, G1, G2};
pub use hash::{hash_children, hash_row};
pub use kernels::{CardUse, Gpu, Kernels, Turns};
pub use msm::{msm_g1, msm_g2};
pub use options::{Memory, Options};
pub use proof::{PROOF_BYTES, Proof, Randomisers};
pub use prover::{Padding, Phase, Prover};
pub use scalar::{Exponent, Signed};
pub use synthesis::Block;
pub use windows::Windows;
