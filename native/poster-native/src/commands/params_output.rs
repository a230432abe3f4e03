//! The files and progress lines that both test setups write.

use std::fs::{self, File};
use std::io::{self, BufWriter};
use std::path::Path;
use std::time::Instant;

use frames::ProofType;
use serde_json::json;

use super::print;
use crate::error::Failure;

pub(super) fn print_event(event: &str, file: &str, proof_type: ProofType, start: Option<Instant>) {
    print(&json!({
        "event": event, "file": file, "kind": proof_type.kind.name(),
        "sectorSize": proof_type.size.bytes(), "ms": start.map(|start| start.elapsed().as_millis() as u64),
    }));
}

/// Writes a temporary file, syncs it and renames it, so a crash never leaves a partial file under the final name.
pub(super) fn write_file(
    path: &Path,
    write: impl FnOnce(&mut BufWriter<File>) -> io::Result<()>,
) -> Result<(), Failure> {
    let temporary = path.with_extension("tmp");
    let result = (|| {
        let mut writer = BufWriter::with_capacity(1 << 20, File::create(&temporary)?);
        write(&mut writer)?;
        writer
            .into_inner()
            .map_err(|error| error.into_error())?
            .sync_all()?;
        fs::rename(&temporary, path)?;
        // Sync the folder to persist the rename.
        path.parent()
            .map_or(Ok(()), |folder| File::open(folder)?.sync_all())
    })();
    result.map_err(|error: io::Error| Failure::io(format!("{}: {error}", path.display())))
}
