//! Addresses, amounts, messages, their CIDs and their signatures.

use anyhow::{Result, anyhow};
use bls_signatures::Serialize as _;
use cid::Cid;
use fvm_ipld_encoding::{DAG_CBOR, from_slice, to_vec};
use fvm_shared::address::{Address, Network};
use fvm_shared::bigint::BigInt;
use fvm_shared::crypto::signature::{Signature, SignatureType};
use fvm_shared::{econ::TokenAmount, message::Message};
use multihash_codetable::{Code, MultihashDigest};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::json::{Base64, Hex};
use crate::params;

/// A message in Lotus's JSON.
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct MessageJson {
    version: u64,
    to: String,
    from: String,
    nonce: u64,
    value: String,
    gas_limit: u64,
    gas_fee_cap: String,
    gas_premium: String,
    method: u64,
    params: Base64,
}

#[derive(Deserialize, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct SignedJson {
    message: MessageJson,
    signature: SignatureJson,
}

#[derive(Deserialize, Serialize)]
#[serde(rename_all = "PascalCase")]
struct SignatureJson {
    r#type: SignatureType,
    data: Base64,
}

/// The message's sender is replaced by the key's address.
#[derive(Deserialize)]
pub struct Signing {
    r#type: SignatureType,
    key: Hex,
    message: MessageJson,
}

/// Lotus accepts both network prefixes.
fn address(text: &str) -> Result<Address> {
    let network = if text.starts_with('t') {
        Network::Testnet
    } else {
        Network::Mainnet
    };
    Ok(network.parse_address(text)?)
}

fn amount(text: &str) -> Result<TokenAmount> {
    Ok(TokenAmount::from_atto(text.parse::<BigInt>()?))
}

fn cid_of(value: &impl Serialize) -> Result<Cid> {
    Ok(Cid::new_v1(
        DAG_CBOR,
        Code::Blake2b256.digest(&to_vec(value)?),
    ))
}

fn message_of(json: MessageJson) -> Result<Message> {
    Ok(Message {
        version: json.version,
        to: address(&json.to)?,
        from: address(&json.from)?,
        sequence: json.nonce,
        value: amount(&json.value)?,
        gas_limit: json.gas_limit,
        gas_fee_cap: amount(&json.gas_fee_cap)?,
        gas_premium: amount(&json.gas_premium)?,
        method_num: json.method,
        params: json.params.0.into(),
    })
}

/// The chain names a BLS message by its unsigned form, because blocks aggregate BLS signatures.
fn describe(message: &Message, signature: &Signature) -> Result<Value> {
    let cid = match signature.sig_type {
        SignatureType::BLS => cid_of(message)?,
        SignatureType::Secp256k1 => cid_of(&(message, signature))?,
    };
    let json = SignedJson {
        message: MessageJson {
            version: message.version,
            to: message.to.to_string(),
            from: message.from.to_string(),
            nonce: message.sequence,
            value: message.value.atto().to_string(),
            gas_limit: message.gas_limit,
            gas_fee_cap: message.gas_fee_cap.atto().to_string(),
            gas_premium: message.gas_premium.atto().to_string(),
            method: message.method_num,
            params: Base64(message.params.to_vec()),
        },
        signature: SignatureJson {
            r#type: signature.sig_type,
            data: Base64(signature.bytes.clone()),
        },
    };
    Ok(json!({
        "json": json,
        "bytes": Hex(to_vec(&(message, signature))?),
        "unsignedBytes": Hex(to_vec(message)?),
        "cid": cid.to_string(),
        "unsignedCid": cid_of(message)?.to_string(),
    }))
}

pub fn parse_address(text: &str) -> Result<Value> {
    Ok(json!(Hex(address(text)?.to_bytes())))
}

pub fn decode_address(bytes: &[u8]) -> Result<Value> {
    Ok(json!(Address::from_bytes(bytes)?.to_string()))
}

pub fn encode_amount(text: &str) -> Result<Value> {
    Ok(json!(Hex(to_vec(&amount(text)?)?)))
}

pub fn decode_amount(bytes: &[u8]) -> Result<Value> {
    Ok(json!(from_slice::<TokenAmount>(bytes)?.atto().to_string()))
}

pub fn encode(SignedJson { message, signature }: SignedJson) -> Result<Value> {
    describe(
        &message_of(message)?,
        &Signature {
            sig_type: signature.r#type,
            bytes: signature.data.0,
        },
    )
}

pub fn decode(bytes: &[u8]) -> Result<Value> {
    let (message, signature) = from_slice(bytes)?;
    describe(&message, &signature)
}

/// Decodes a signed message down to its parameters, and verifies its signature.
pub fn inspect(bytes: &[u8]) -> Result<Value> {
    let (message, signature): (Message, Signature) = from_slice(bytes)?;
    message.check()?;
    signature
        .verify(&cid_of(&message)?.to_bytes(), &message.from)
        .map_err(|text| anyhow!(text))?;
    let mut described = describe(&message, &signature)?;
    described["call"] = params::decode(message.method_num, &message.params)?;
    Ok(described)
}

pub fn sign(
    Signing {
        r#type,
        key,
        message,
    }: Signing,
) -> Result<Value> {
    let mut message = message_of(message)?;
    let signature = match r#type {
        SignatureType::BLS => {
            let key = bls_signatures::PrivateKey::from_bytes(&key.0)?;
            message.from = Address::new_bls(&key.public_key().as_bytes())?;
            Signature::new_bls(key.sign(cid_of(&message)?.to_bytes()).as_bytes())
        }
        SignatureType::Secp256k1 => {
            let key =
                k256::ecdsa::SigningKey::from_slice(&key.0).map_err(|error| anyhow!("{error}"))?;
            message.from =
                Address::new_secp256k1(key.verifying_key().to_encoded_point(false).as_bytes())?;
            let hash = Code::Blake2b256.digest(&cid_of(&message)?.to_bytes());
            let (pair, recovery) = key
                .sign_prehash_recoverable(hash.digest())
                .map_err(|error| anyhow!("{error}"))?;
            Signature::new_secp256k1([&pair.to_bytes()[..], &[recovery.to_byte()]].concat())
        }
    };
    describe(&message, &signature)
}
