//! Digests of the published parameter files, from `parameters.json` in rust-fil-proofs.

use frames::to_hex;
use storage_proofs_core::parameter_cache::{PARAMETERS, get_parameter_data_from_id};

/// First 16 bytes of BLAKE2b-512 in hexadecimal: the form of `parameters.json`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Digest(pub String);

/// Computes a [`Digest`] incrementally.
pub struct Digester(blake2b_simd::State);

impl Digester {
    /// Creates an empty hasher.
    #[allow(clippy::new_without_default)]
    pub fn new() -> Self {
        Self(blake2b_simd::Params::new().to_state())
    }

    /// Adds bytes.
    pub fn update(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    /// The digest of all bytes added.
    pub fn finish(&self) -> Digest {
        Digest::from_blake2b(self.0.finalize().as_bytes())
    }
}

impl Digest {
    /// Truncates a BLAKE2b-512 hash.
    pub fn from_blake2b(hash: &[u8]) -> Self {
        Self(to_hex(&hash[..16]))
    }

    /// Digest of a byte string.
    pub fn of(bytes: &[u8]) -> Self {
        let mut digester = Digester::new();
        digester.update(bytes);
        digester.finish()
    }
}

/// The published digest of a file name (`v28-….vk`, `v28-….params`).
pub fn published_digest(file_name: &str) -> Option<Digest> {
    get_parameter_data_from_id(file_name).map(|entry| Digest(entry.digest.clone()))
}

/// The name of the published file with this digest.
pub fn published_name(digest: &Digest) -> Option<&'static str> {
    PARAMETERS
        .iter()
        .find(|(_, entry)| entry.digest == digest.0)
        .map(|(name, _)| name.as_str())
}
