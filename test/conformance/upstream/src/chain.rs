//! Commitments, randomness, deadline arithmetic, challenges and the network's constants.

use anyhow::{Result, anyhow};
use fil_actor_miner_state::v18 as miner;
use fil_actors_shared::v18::runtime::{DomainSeparationTag, Policy};
use filecoin_proofs_api::{SectorId, post::generate_fallback_sector_challenges};
use fvm_shared::{address::Address, commcid, sector::RegisteredPoStProof};
use multihash_codetable::{Code, MultihashDigest};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::json::Hex;

#[derive(Deserialize)]
pub struct Draw {
    digest: Hex,
    epoch: i64,
    miner: u64,
}

#[derive(Deserialize)]
pub struct Moment {
    /// The start of any proving period of the miner.
    offset: i64,
    epoch: i64,
    /// The deadline that `next` and `cutoffPassed` describe.
    index: u64,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Challenge {
    proof_type: i64,
    randomness: Hex,
    sector: u64,
}

pub fn sealed_cid(comm_r: &Hex) -> Result<Value> {
    let cid =
        commcid::replica_commitment_v1_to_cid(&comm_r.word()).map_err(|text| anyhow!(text))?;
    Ok(json!(cid.to_string()))
}

pub fn parse_sealed_cid(text: &str) -> Result<Value> {
    let comm_r =
        commcid::cid_to_replica_commitment_v1(&text.parse()?).map_err(|text| anyhow!(text))?;
    Ok(json!(Hex(comm_r.to_vec())))
}

/// The draws of the miner actor's `verify_windowed_post` and `submit_windowed_post`. The tags, the entropy and the hash
/// come from the libraries. The order of the parts follows their `draw_randomness`, which is not exported.
pub fn randomness(draw: &Draw) -> Result<Value> {
    let drawn = |tag: DomainSeparationTag, entropy: &[u8]| {
        let parts = [
            &(tag as i64).to_be_bytes(),
            &draw.digest.0[..],
            &draw.epoch.to_be_bytes(),
            entropy,
        ];
        Hex(Code::Blake2b256.digest(&parts.concat()).digest().to_vec())
    };
    let entropy = fvm_ipld_encoding::to_vec(&Address::new_id(draw.miner))?;
    Ok(json!({
        "windowPost": drawn(DomainSeparationTag::WindowedPoStChallengeSeed, &entropy),
        "postCommit": drawn(DomainSeparationTag::PoStChainCommit, &[]),
    }))
}

/// Deadlines serialize as in Lotus's `StateMinerProvingDeadline`.
pub fn deadline(
    &Moment {
        offset,
        epoch,
        index,
    }: &Moment,
) -> Value {
    let policy = Policy::default();
    let current = miner::new_deadline_info_from_offset_and_epoch(&policy, offset, epoch);
    let next = |index| {
        miner::new_deadline_info(&policy, current.period_start, index, epoch).next_not_elapsed()
    };
    let mut due: Vec<_> = (0..policy.wpost_period_deadlines)
        .map(next)
        .filter(|info| info.challenge <= epoch)
        .collect();
    due.sort_by_key(|info| info.open);
    let disputable: Vec<_> = (0..policy.wpost_period_deadlines)
        .map(|index| {
            miner::deadline_available_for_optimistic_post_dispute(
                &policy,
                current.period_start,
                index,
                epoch,
            )
        })
        .collect();
    json!({
        "current": current,
        "next": next(index),
        "due": due,
        "cutoffPassed": next(index).fault_cutoff_passed(),
        "disputable": disputable,
    })
}

/// The challenged leaves by the library and by our worker.
pub fn challenges(challenge: &Challenge) -> Result<Value> {
    let (randomness, sector) = (
        challenge.randomness.word(),
        SectorId::from(challenge.sector),
    );
    let registered = RegisteredPoStProof::from(challenge.proof_type)
        .try_into()
        .map_err(|text: String| anyhow!(text))?;
    let library = generate_fallback_sector_challenges(registered, &randomness, &[sector], [0; 32])?;
    let worker = frames::challenges(
        frames::ProofType::from_number(challenge.proof_type.try_into()?)
            .expect("a supported proof type"),
        &frames::Randomness::from_bytes(randomness)?,
        challenge.sector,
    );
    Ok(json!({ "library": library[&sector], "worker": worker }))
}

pub fn constants() -> Result<Value> {
    let policy = Policy::default();
    let proof_type = |number: i64| -> Result<Value> {
        let proof = RegisteredPoStProof::from(number);
        Ok(json!({
            "type": number,
            "sectorSize": proof.sector_size().map_err(|text| anyhow!(text))? as u64,
            "partitionSectors": proof.window_post_partition_sectors().map_err(|text| anyhow!(text))?,
            "proofBytes": proof.proof_size().map_err(|text| anyhow!(text))?,
        }))
    };
    Ok(json!({
        "policy": {
            "periodDeadlines": policy.wpost_period_deadlines,
            "challengeWindow": policy.wpost_challenge_window,
            "challengeLookback": policy.wpost_challenge_lookback,
            "faultDeclarationCutoff": policy.fault_declaration_cutoff,
            "disputeWindow": policy.wpost_dispute_window,
            "postedPartitionsMax": policy.posted_partitions_max,
            "addressedSectorsMax": policy.addressed_sectors_max,
            "declarationsMax": policy.addressed_partitions_max,
        },
        "proofTypes": (10..15).map(proof_type).collect::<Result<Vec<_>>>()?,
    }))
}
