//! Byte strings in requests and answers.

use data_encoding::{BASE64, HEXLOWER};
use serde::{Deserialize, Serialize};

#[derive(Clone, Deserialize, Serialize)]
#[serde(try_from = "String", into = "String")]
pub struct Hex(pub Vec<u8>);

impl Hex {
    pub fn word(&self) -> [u8; 32] {
        self.0.as_slice().try_into().expect("32 bytes")
    }
}

impl TryFrom<String> for Hex {
    type Error = data_encoding::DecodeError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        HEXLOWER.decode(text.as_bytes()).map(Self)
    }
}

impl From<Hex> for String {
    fn from(bytes: Hex) -> Self {
        HEXLOWER.encode(&bytes.0)
    }
}

/// Bytes in Lotus's JSON. Go writes an empty slice as `null` or as an empty string.
#[derive(Clone, Deserialize, Serialize)]
#[serde(try_from = "Option<String>", into = "String")]
pub struct Base64(pub Vec<u8>);

impl TryFrom<Option<String>> for Base64 {
    type Error = data_encoding::DecodeError;

    fn try_from(text: Option<String>) -> Result<Self, Self::Error> {
        BASE64.decode(text.unwrap_or_default().as_bytes()).map(Self)
    }
}

impl From<Base64> for String {
    fn from(bytes: Base64) -> Self {
        BASE64.encode(&bytes.0)
    }
}
