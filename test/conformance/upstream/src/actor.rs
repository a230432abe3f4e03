//! Runs a script on one deadline of the miner actor's state. The published crate has the state transitions but not the
//! methods around them, so the script has no callers, epochs or proofs.

use anyhow::{Result, ensure};
use fil_actor_miner_state::v18 as miner;
use fil_actors_shared::v18::{ActorDowncast, Array, runtime::Policy};
use fvm_ipld_bitfield::{BitField, json::BitFieldJson, json::BitFieldJsonRef};
use fvm_ipld_blockstore::MemoryBlockstore;
use fvm_ipld_encoding::{from_slice, to_vec};
use fvm_shared::{error::ExitCode, sector::SectorSize};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::params::{Declaration, Posted};

const SIZE: SectorSize = SectorSize::_32GiB;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Script {
    partition_sectors: u64,
    sectors: BitFieldJson,
    /// These sectors expire at `expiration`. The others outlive the script.
    expiring: BitFieldJson,
    expiration: i64,
    /// The last epoch of the deadline's first occurrence.
    last: i64,
    steps: Vec<Step>,
}

#[derive(Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
enum Step {
    SubmitPost {
        partitions: Vec<Posted>,
    },
    DeclareFaults {
        declarations: Vec<Declaration>,
    },
    DeclareRecovered {
        declarations: Vec<Declaration>,
    },
    /// Terminates those of the sectors that are live.
    Terminate {
        sectors: BitFieldJson,
    },
    Close,
}

struct Chain<'a> {
    store: &'a MemoryBlockstore,
    sectors: miner::Sectors<'a, MemoryBlockstore>,
    policy: Policy,
    last: i64,
}

/// Returns each step's exit code, reason and partitions. A refused step changes nothing.
pub fn run(script: Script) -> Result<Value> {
    let store = &MemoryBlockstore::new();
    let policy = Policy::default();
    let infos: Vec<_> = (script.sectors.0.iter())
        .map(|sector_number| miner::SectorOnChainInfo {
            sector_number,
            expiration: if script.expiring.0.get(sector_number) {
                script.expiration
            } else {
                script.last + 1_000_000
            },
            ..Default::default()
        })
        .collect();
    let amt = Array::new_with_bit_width(store, miner::SECTORS_AMT_BITWIDTH);
    let mut chain = Chain {
        store,
        sectors: miner::Sectors { amt },
        policy,
        last: script.last,
    };
    let mut deadline = miner::Deadline::new(store)?;
    deadline.add_sectors(
        store,
        script.partition_sectors,
        true,
        true,
        &infos,
        SIZE,
        chain.quant(),
    )?;
    chain.sectors.store(infos)?;

    let mut outcomes = Vec::new();
    for step in script.steps {
        let before = to_vec(&deadline)?;
        let mut outcome = match chain.apply(&mut deadline, step) {
            Ok(proven) => json!({ "exitCode": 0, "proven": proven }),
            Err(error) => {
                deadline = from_slice(&before)?;
                let error = error.downcast_default(ExitCode::USR_ILLEGAL_STATE, "");
                json!({ "exitCode": error.exit_code().value(), "reason": error.msg().trim_start_matches(": ") })
            }
        };
        let mut partitions = Vec::new();
        deadline.for_each(store, |_, partition| {
            partitions.push(json!({
                "AllSectors": BitFieldJsonRef(&partition.sectors),
                "FaultySectors": BitFieldJsonRef(&partition.faults),
                "RecoveringSectors": BitFieldJsonRef(&partition.recoveries),
                "LiveSectors": BitFieldJson(partition.live_sectors()),
                "ActiveSectors": BitFieldJson(partition.active_sectors()),
            }));
            Ok(())
        })?;
        outcome["partitions"] = json!(partitions);
        outcome["posted"] = json!(BitFieldJsonRef(&deadline.partitions_posted));
        outcomes.push(outcome);
    }
    Ok(json!(outcomes))
}

impl Chain<'_> {
    fn quant(&self) -> miner::QuantSpec {
        miner::QuantSpec {
            unit: self.policy.wpost_proving_period,
            offset: self.last,
        }
    }

    /// For a submission, returns the sectors that its proof must cover and whether the actor verifies it at once.
    fn apply(&mut self, deadline: &mut miner::Deadline, step: Step) -> Result<Value> {
        let (store, sectors, quant) = (self.store, &self.sectors, self.quant());
        let fault_expiration = self.last + self.policy.fault_max_age;
        match step {
            Step::SubmitPost { partitions } => {
                let mut partitions: Vec<_> = partitions.into_iter().map(Into::into).collect();
                let result = deadline.record_proven_sectors(
                    store,
                    sectors,
                    SIZE,
                    quant,
                    fault_expiration,
                    &mut partitions,
                )?;
                // The list repeats a stand-in for each ignored sector. The FVM collects it into a map by sector number.
                let infos = sectors.load_for_proof(&result.sectors, &result.ignored_sectors)?;
                let proven = BitField::try_from_bits(infos.iter().map(|info| info.sector_number))?;
                ensure!(
                    !proven.is_empty(),
                    fil_actors_shared::v18::ActorError::illegal_argument(
                        "cannot prove partitions with no active sectors".into()
                    )
                );
                return Ok(
                    json!({ "sectors": BitFieldJson(proven), "verified": !result.recovered_power.is_zero() }),
                );
            }
            Step::DeclareFaults { declarations } => {
                deadline.record_faults(
                    store,
                    sectors,
                    SIZE,
                    quant,
                    fault_expiration,
                    &mut by_partition(declarations)?,
                )?;
            }
            Step::DeclareRecovered { declarations } => {
                deadline.declare_faults_recovered(
                    store,
                    sectors,
                    SIZE,
                    &mut by_partition(declarations)?,
                )?;
            }
            Step::Terminate { sectors: named } => {
                let mut live = miner::PartitionSectorMap::default();
                deadline.for_each(store, |index, partition| {
                    live.add(index, &partition.live_sectors() & &named.0)
                })?;
                deadline.terminate_sectors(
                    &self.policy,
                    store,
                    sectors,
                    self.last,
                    &mut live,
                    SIZE,
                    quant,
                )?;
            }
            Step::Close => {
                // The root of the sectors matters only to disputes.
                deadline.process_deadline_end(
                    store,
                    quant,
                    fault_expiration,
                    deadline.sectors_snapshot,
                )?;
                deadline.pop_expired_sectors(store, self.last, quant)?;
                self.last += self.policy.wpost_proving_period;
            }
        }
        Ok(Value::Null)
    }
}

fn by_partition(declarations: Vec<Declaration>) -> Result<miner::PartitionSectorMap> {
    let mut map = miner::PartitionSectorMap::default();
    for declaration in declarations {
        map.add(declaration.partition, declaration.sectors.0)?;
    }
    Ok(map)
}
