//! Bitfields and the parameters of the miner actor's methods. Sets travel as Lotus's run lengths, zeros first.

use anyhow::{Result, bail};
use fil_actor_miner_state::v18 as miner;
use fvm_ipld_bitfield::{BitField, iter::Ranges, json::BitFieldJson};
use fvm_ipld_encoding::{BytesSer, from_slice, to_vec};
use fvm_shared::{randomness::Randomness, sector::PoStProof};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::json::Hex;

const SUBMIT_POST: u64 = miner::Method::SubmitWindowedPoSt as u64;
const DECLARE_FAULTS: u64 = miner::Method::DeclareFaults as u64;
const DECLARE_RECOVERED: u64 = miner::Method::DeclareFaultsRecovered as u64;
const DISPUTE: u64 = miner::Method::DisputeWindowedPoSt as u64;

#[derive(Deserialize, Serialize)]
#[serde(
    tag = "kind",
    rename_all = "kebab-case",
    rename_all_fields = "camelCase"
)]
pub enum Call {
    SubmitPost {
        deadline: u64,
        partitions: Vec<Posted>,
        proofs: Vec<Proof>,
        commit_epoch: i64,
        commit_randomness: Hex,
    },
    DeclareFaults {
        declarations: Vec<Declaration>,
    },
    DeclareRecovered {
        declarations: Vec<Declaration>,
    },
    Dispute {
        deadline: u64,
        post_index: u64,
    },
}

#[derive(Deserialize, Serialize)]
pub struct Posted {
    index: u64,
    skipped: BitFieldJson,
}

#[derive(Deserialize, Serialize)]
pub struct Proof {
    r#type: i64,
    bytes: Hex,
}

#[derive(Deserialize, Serialize)]
pub struct Declaration {
    pub deadline: u64,
    pub partition: u64,
    pub sectors: BitFieldJson,
}

impl From<Posted> for miner::PoStPartition {
    fn from(posted: Posted) -> Self {
        Self {
            index: posted.index,
            skipped: posted.skipped.0,
        }
    }
}

pub fn encode_bitfield(ranges: &[(u64, u64)]) -> Value {
    let field = BitField::from_ranges(Ranges::new(ranges.iter().map(|&(start, end)| start..end)));
    json!({ "bytes": Hex(field.to_bytes()), "json": BitFieldJson(field) })
}

/// Decodes through CBOR as the actor does, because that path has the size limit.
pub fn decode_bitfield(bytes: &[u8]) -> Result<Value> {
    Ok(ranges(&from_slice(&to_vec(&BytesSer(bytes))?)?))
}

pub fn read_bitfield_json(value: Value) -> Result<Value> {
    Ok(ranges(&serde_json::from_value::<BitFieldJson>(value)?.0))
}

fn ranges(field: &BitField) -> Value {
    field
        .ranges()
        .map(|range| json!([range.start, range.end]))
        .collect()
}

pub fn encode(call: Call) -> Result<Value> {
    let (method, params) = match call {
        Call::SubmitPost {
            deadline,
            partitions,
            proofs,
            commit_epoch,
            commit_randomness,
        } => {
            let proofs = proofs.into_iter().map(|proof| PoStProof {
                post_proof: proof.r#type.into(),
                proof_bytes: proof.bytes.0,
            });
            let params = miner::SubmitWindowedPoStParams {
                deadline,
                partitions: partitions.into_iter().map(Into::into).collect(),
                proofs: proofs.collect(),
                chain_commit_epoch: commit_epoch,
                chain_commit_rand: Randomness(commit_randomness.0),
            };
            (SUBMIT_POST, to_vec(&params)?)
        }
        Call::DeclareFaults { declarations } => {
            let faults = declarations.into_iter().map(|d| miner::FaultDeclaration {
                deadline: d.deadline,
                partition: d.partition,
                sectors: d.sectors.0,
            });
            (
                DECLARE_FAULTS,
                to_vec(&miner::DeclareFaultsParams {
                    faults: faults.collect(),
                })?,
            )
        }
        Call::DeclareRecovered { declarations } => {
            let recoveries = declarations
                .into_iter()
                .map(|d| miner::RecoveryDeclaration {
                    deadline: d.deadline,
                    partition: d.partition,
                    sectors: d.sectors.0,
                });
            (
                DECLARE_RECOVERED,
                to_vec(&miner::DeclareFaultsRecoveredParams {
                    recoveries: recoveries.collect(),
                })?,
            )
        }
        Call::Dispute {
            deadline,
            post_index,
        } => (
            DISPUTE,
            to_vec(&miner::DisputeWindowedPoStParams {
                deadline,
                post_index,
            })?,
        ),
    };
    Ok(json!({ "method": method, "params": Hex(params) }))
}

pub fn decode(method: u64, bytes: &[u8]) -> Result<Value> {
    let declaration = |deadline, partition, sectors| Declaration {
        deadline,
        partition,
        sectors: BitFieldJson(sectors),
    };
    let call = match method {
        SUBMIT_POST => {
            let params: miner::SubmitWindowedPoStParams = from_slice(bytes)?;
            let partitions = params.partitions.into_iter().map(|p| Posted {
                index: p.index,
                skipped: p.skipped.into(),
            });
            let proofs = params.proofs.into_iter().map(|p| Proof {
                r#type: p.post_proof.into(),
                bytes: Hex(p.proof_bytes),
            });
            Call::SubmitPost {
                deadline: params.deadline,
                partitions: partitions.collect(),
                proofs: proofs.collect(),
                commit_epoch: params.chain_commit_epoch,
                commit_randomness: Hex(params.chain_commit_rand.0),
            }
        }
        DECLARE_FAULTS => {
            let list = from_slice::<miner::DeclareFaultsParams>(bytes)?
                .faults
                .into_iter();
            Call::DeclareFaults {
                declarations: list
                    .map(|d| declaration(d.deadline, d.partition, d.sectors))
                    .collect(),
            }
        }
        DECLARE_RECOVERED => {
            let list = from_slice::<miner::DeclareFaultsRecoveredParams>(bytes)?
                .recoveries
                .into_iter();
            Call::DeclareRecovered {
                declarations: list
                    .map(|d| declaration(d.deadline, d.partition, d.sectors))
                    .collect(),
            }
        }
        DISPUTE => {
            let miner::DisputeWindowedPoStParams {
                deadline,
                post_index,
            } = from_slice(bytes)?;
            Call::Dispute {
                deadline,
                post_index,
            }
        }
        _ => bail!("method {method} is no WindowPoSt method of the miner actor"),
    };
    Ok(json!(call))
}
