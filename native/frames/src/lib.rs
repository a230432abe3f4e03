//! Parsers for the worker's untrusted input (frames, sector lists and vanilla proofs), and challenge derivation.
//!
//! This crate does not depend on rust-fil-proofs, so it builds in seconds and can be fuzzed. `docs/development/worker-protocol.md`
//! describes the formats.

mod challenge;
mod field;
mod frame;
mod hex;
pub mod limits;
mod proof_type;
mod randomness;
mod sector_list;
mod vanilla;

pub use challenge::challenges;
pub use field::is_canonical;
pub use frame::{Frame, FrameError, read_frame, write_frame};
pub use hex::{from_hex, to_hex};
pub use proof_type::{Layout, PostKind, ProofType, ProofTypeError, SectorSize, Shape};
pub use randomness::{Randomness, RandomnessError};
pub use sector_list::{Sector, SectorListError, encode_sector_list, parse_sector_list};
pub use vanilla::{Expected, Inclusion, Level, Vanilla, VanillaError, parse_vanilla};

/// 32 bytes: a commitment, a leaf or an inner node of a tree, little endian.
pub type Word = [u8; 32];
