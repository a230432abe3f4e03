//! Safe wrappers around rust-fil-proofs and bellperson.
//!
//! These libraries panic on some inputs, so every call with untrusted input goes through [`guarded`]. This crate
//! instantiates their generic SNARK code and takes about a minute to rebuild. Protocol, file and thread handling
//! therefore belong in `poster-native`.

mod device;
mod error;
#[cfg(feature = "gpu")]
mod kernels;
mod library;
mod parameters;
mod poseidon;
mod prove;
mod published;
mod read_plan;
mod sample;
mod seal;
mod sector_files;
mod settings;
mod tree;
mod tree_reader;
mod vanilla;
mod verify;

pub use device::{bellperson_kernels, gpus, Gpu, HAS_GPU_CODE};
pub use error::CoreError;
pub use library::{guarded, CRATES};
pub use parameters::{
    generate_parameters, parameter_stem, parameters_len, verifying_key_len, MappedParameters,
};
pub use poseidon::{check_merkle, comm_r, warm_up, MerkleError};
pub use prove::{PartitionCircuit, PROOF_BYTES};
pub use published::{published_digest, published_name, Digest, Digester};
pub use read_plan::{PlannedRead, SectorFile};
pub use sample::sample_vanilla;
pub use seal::{seal_sector, update_sector, SealRequest, UpdateRequest};
pub use sector_files::{discarded_rows, rows_of_length, tree_files, VanillaRequest};
pub use settings::{apply_settings, set_variable, start_prover_threads, start_threads, Settings};
pub use tree_reader::{Nodes, TreeReader};
pub use vanilla::{generate_vanilla, CORRUPT};
pub use verify::{verify_proof, VerifyingKey};
