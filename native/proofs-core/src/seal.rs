//! Seals real sectors for tests and demos, with PC1, PC2 and the SnapDeals encoding of rust-fil-proofs.

use std::path::Path;

use anyhow::{Context, bail};
use filecoin_proofs::{
    PoRepConfig, SectorShapeBase, SectorUpdateConfig, UnpaddedBytesAmount, add_piece, encode_into,
    seal_pre_commit_phase1, seal_pre_commit_phase2,
};
use frames::{SectorSize, Word};
use storage_proofs_core::api_version::ApiVersion;

use crate::tree::prover_id;
use crate::{CoreError, guarded};

/// A committed-capacity sector to seal.
#[derive(Clone, Copy, Debug)]
pub struct SealRequest<'a> {
    /// 2 KiB or 8 MiB.
    pub size: SectorSize,
    /// Actor id of the miner.
    pub miner: u64,
    /// Sector number.
    pub sector: u64,
    /// The sealing ticket. Together with the miner and sector number, it determines the replica.
    pub ticket: Word,
    /// Existing empty folder.
    pub cache: &'a Path,
    /// Existing empty file; becomes the replica.
    pub replica: &'a Path,
}

/// One sealed sector to update with data.
#[derive(Clone, Copy, Debug)]
pub struct UpdateRequest<'a> {
    /// 2 KiB or 8 MiB.
    pub size: SectorSize,
    /// Unpadded data, 127/128 of the sector's bytes.
    pub data: &'a [u8],
    /// Where the padded data is staged; removed by the caller.
    pub staged: &'a Path,
    /// Replica of the sealed sector.
    pub sealed: &'a Path,
    /// Its cache, with t_aux.
    pub sealed_cache: &'a Path,
    /// Existing file of the sector's length; becomes the updated replica.
    pub replica: &'a Path,
    /// Existing empty folder.
    pub cache: &'a Path,
}

/// Seals a sector (V1_1) and returns comm_r. The cache still holds layers and all trees.
pub fn seal_sector(request: &SealRequest<'_>) -> Result<Word, CoreError> {
    guarded(|| {
        let config = porep_config(request.size)?;
        let phase1 = seal_pre_commit_phase1::<_, _, _, SectorShapeBase>(
            &config,
            request.cache,
            // A sector without pieces contains only zeros.
            Path::new("/dev/zero"),
            request.replica,
            prover_id(request.miner),
            request.sector.into(),
            request.ticket,
            &[],
        )
        .context("precommit phase 1")?;
        let phase2 = seal_pre_commit_phase2(&config, phase1, request.cache, request.replica)
            .context("precommit phase 2")?;
        Ok(phase2.comm_r)
    })
}

/// Encodes data into a sealed sector ("Snap") and returns the new comm_r.
pub fn update_sector(request: &UpdateRequest<'_>) -> Result<Word, CoreError> {
    guarded(|| {
        let config = SectorUpdateConfig::from_porep_config(&porep_config(request.size)?);
        let mut staged = std::fs::File::options()
            .create(true)
            .truncate(true)
            .read(true)
            .write(true)
            .open(request.staged)?;
        let (piece, _) = add_piece(
            request.data,
            &mut staged,
            UnpaddedBytesAmount(request.data.len() as u64),
            &[],
        )
        .context("staging the data")?;
        let encoded = encode_into::<SectorShapeBase>(
            &config,
            request.replica,
            request.cache,
            request.sealed,
            request.sealed_cache,
            request.staged,
            &[piece],
        )
        .context("encoding the update")?;
        Ok(encoded.comm_r_new)
    })
}

fn porep_config(size: SectorSize) -> anyhow::Result<PoRepConfig> {
    // The id starts with the number of the `RegisteredSealProof`.
    let mut id = [0; 32];
    id[0] = match size {
        SectorSize::KiB2 => 5,
        SectorSize::MiB8 => 6,
        _ => bail!("only 2KiB and 8MiB sectors can be sealed"),
    };
    Ok(PoRepConfig::new_groth16(
        size.bytes(),
        id,
        ApiVersion::V1_1_0,
    ))
}

#[cfg(test)]
mod tests {
    use filecoin_proofs_api::{RegisteredSealProof::*, RegisteredUpdateProof as Update};

    use super::*;

    #[test]
    fn configurations_are_those_of_filecoin_proofs_api() {
        let of_update = |config| format!("{:?}", SectorUpdateConfig::from_porep_config(&config));
        for (size, seal, update) in [
            (
                SectorSize::KiB2,
                StackedDrg2KiBV1_1,
                Update::StackedDrg2KiBV1,
            ),
            (
                SectorSize::MiB8,
                StackedDrg8MiBV1_1,
                Update::StackedDrg8MiBV1,
            ),
        ] {
            let config = porep_config(size).unwrap();
            assert_eq!(format!("{config:?}"), format!("{:?}", seal.as_v1_config()));
            assert_eq!(of_update(config), of_update(update.as_v1_config()));
        }
    }
}
