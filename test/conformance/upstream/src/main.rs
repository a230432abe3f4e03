//! Answers each line `{"op": NAME, "input": VALUE}` with `{"value": VALUE}`, or with `{"refused": TEXT}` if a library
//! refuses the input. A malformed request ends the process, so a bug in a test never counts as a refusal.

mod actor;
mod chain;
mod json;
mod message;
mod params;

use std::io::{BufRead, stdin};

use anyhow::Result;
use serde::Deserialize;
use serde_json::{Value, json};

#[derive(Deserialize)]
#[serde(tag = "op", content = "input", rename_all = "kebab-case")]
enum Request {
    EncodeBitfield(Vec<(u64, u64)>),
    DecodeBitfield(json::Hex),
    ReadBitfieldJson(Value),
    EncodeParams(params::Call),
    DecodeParams { method: u64, params: json::Hex },
    ParseAddress(String),
    DecodeAddress(json::Hex),
    EncodeAmount(String),
    DecodeAmount(json::Hex),
    EncodeMessage(message::SignedJson),
    DecodeMessage(json::Hex),
    InspectMessage(json::Hex),
    SignMessage(message::Signing),
    SealedCid(json::Hex),
    ParseSealedCid(String),
    Randomness(chain::Draw),
    Deadline(chain::Moment),
    Challenges(chain::Challenge),
    RunDeadline(actor::Script),
    Constants,
}

fn answer(request: Request) -> Result<Value> {
    match request {
        Request::EncodeBitfield(ranges) => Ok(params::encode_bitfield(&ranges)),
        Request::DecodeBitfield(bytes) => params::decode_bitfield(&bytes.0),
        Request::ReadBitfieldJson(value) => params::read_bitfield_json(value),
        Request::EncodeParams(call) => params::encode(call),
        Request::DecodeParams { method, params } => params::decode(method, &params.0),
        Request::ParseAddress(text) => message::parse_address(&text),
        Request::DecodeAddress(bytes) => message::decode_address(&bytes.0),
        Request::EncodeAmount(text) => message::encode_amount(&text),
        Request::DecodeAmount(bytes) => message::decode_amount(&bytes.0),
        Request::EncodeMessage(signed) => message::encode(signed),
        Request::DecodeMessage(bytes) => message::decode(&bytes.0),
        Request::InspectMessage(bytes) => message::inspect(&bytes.0),
        Request::SignMessage(signing) => message::sign(signing),
        Request::SealedCid(comm_r) => chain::sealed_cid(&comm_r),
        Request::ParseSealedCid(text) => chain::parse_sealed_cid(&text),
        Request::Randomness(draw) => chain::randomness(&draw),
        Request::Deadline(moment) => Ok(chain::deadline(&moment)),
        Request::Challenges(challenge) => chain::challenges(&challenge),
        Request::RunDeadline(script) => actor::run(script),
        Request::Constants => chain::constants(),
    }
}

fn main() -> Result<()> {
    for line in stdin().lock().lines() {
        let reply = match answer(serde_json::from_str(&line?)?) {
            Ok(value) => json!({ "value": value }),
            Err(error) => json!({ "refused": error.to_string() }),
        };
        println!("{reply}");
    }
    Ok(())
}
