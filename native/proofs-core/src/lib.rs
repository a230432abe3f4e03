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

pub use device::{Gpu, HAS_GPU_CODE, bellperson_kernels, gpus};
pub use error::CoreError;
pub use library::{CRATES, guarded};
pub use parameters::{
    MappedParameters, generate_parameters, parameter_stem, parameters_len, verifying_key_len,
};
pub use poseidon::{MerkleError, check_merkle, comm_r, warm_up};
pub use prove::{PROOF_BYTES, PartitionCircuit};
pub use published::{Digest, Digester, published_digest, published_name};
pub use read_plan::{PlannedRead, SectorFile};
pub use sample::sample_vanilla;
pub use seal::{SealRequest, UpdateRequest, seal_sector, update_sector};
pub use sector_files::{VanillaRequest, discarded_rows, rows_of_length, tree_files};
pub use settings::{Settings, apply_settings, set_variable, start_prover_threads, start_threads};
pub use tree_reader::{Nodes, TreeReader};
pub use vanilla::{CORRUPT, generate_vanilla};
pub use verify::{VerifyingKey, verify_proof};
