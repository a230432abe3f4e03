//! `repair` rebuilds a sector's cache directory. `replicas` and `p-aux` read what the node needs to prepare for it.

use std::path::PathBuf;
use std::time::Duration;

use cache_repair::{
    Bounded, Event, PAux, RepairError, Request, SectorId, Trees, find_p_aux, list_replicas,
    lower_priority, repair,
};
use frames::{ProofType, from_hex, to_hex};
use proofs_core::{Settings, apply_settings, start_threads, warm_up};
use serde_json::{Value, json};

use super::print;
use crate::arguments::Arguments;
use crate::error::Failure;
use crate::system::peak_rss_mib;

/// The default of `--timeout-ms`, the time limit of one file operation.
const TIMEOUT_MS: u64 = 120_000;

/// `--storage DIR... --miner N --sector N --proof-type N --comm-r HEX [--p-aux HEX] [--out DIR] [--rows-to-discard N]
/// [--force]`.
pub fn run(words: &[String]) -> Result<(), Failure> {
    let own = [
        "sector",
        "proof-type",
        "comm-r",
        "p-aux",
        "out",
        "rows-to-discard",
        "threads",
    ];
    let (arguments, search) = parse(words, &own, &["force"]).map_err(Failure::arguments)?;
    let request = request(&arguments, search).map_err(Failure::arguments)?;
    apply_settings(&Settings {
        threads: arguments.threads().map_err(Failure::arguments)?,
        parent_cache: None,
    });
    warm_up();
    if let Err(error) = lower_priority() {
        log::warn!("cannot lower the priority: {error}");
    }
    start_threads().map_err(|error| Failure::threads(&error))?;
    let total = request.size.bytes();
    let outcome = repair(&request, &mut |event| {
        print(&match event {
            Event::Unsearched(error) => json!({"unsearched": describe(error)}),
            Event::Progress(done) => json!({"progress": {"done": done, "total": total}}),
            Event::Copy(replica, Err(error)) => {
                json!({"copy": {"replica": replica, "error": describe(&error)}})
            }
            Event::Copy(replica, Ok(done)) => json!({"copy": {
                "replica": replica, "cache": done.cache, "written": done.written,
                "kept": done.kept, "rowsToDiscard": done.rows_to_discard,
            }}),
        });
    });
    finish(outcome)
}

/// `--storage DIR... --miner N`: lists the sectors that have a replica, with or without a cache.
pub fn replicas(words: &[String]) -> Result<(), Failure> {
    let (_, Search { storage, miner, io }) = parse(words, &[], &[]).map_err(Failure::arguments)?;
    finish(storage.iter().try_for_each(|root| {
        print(&json!({"sectors": list_replicas(io, root, miner)?}));
        Ok(())
    }))
}

/// `--storage DIR... --miner N --sectors 1,2,3`: reads each sector's p_aux from the first path that has one.
pub fn p_aux(words: &[String]) -> Result<(), Failure> {
    let (arguments, Search { storage, miner, io }) =
        parse(words, &["sectors"], &[]).map_err(Failure::arguments)?;
    let list = arguments.required("sectors").map_err(Failure::arguments)?;
    let numbers: Result<Vec<u64>, _> = list.split(',').map(str::parse).collect();
    let numbers = numbers.map_err(|error| Failure::arguments(format!("--sectors: {error}")))?;
    finish(numbers.into_iter().try_for_each(|number| {
        let found = find_p_aux(io, &storage, SectorId { miner, number })?;
        print(&json!({"sector": number, "pAux": found.map(|p_aux| to_hex(&p_aux.to_bytes()))}));
        Ok(())
    }))
}

/// The options of all three commands.
struct Search {
    storage: Vec<PathBuf>,
    miner: u64,
    io: Bounded,
}

fn parse(words: &[String], own: &[&str], flags: &[&str]) -> Result<(Arguments, Search), String> {
    let valued = [&["storage", "miner", "timeout-ms"], own].concat();
    let arguments = Arguments::parse(words, &valued, flags)?;
    let timeout_ms = arguments.number("timeout-ms")?.unwrap_or(TIMEOUT_MS);
    let search = Search {
        storage: arguments.folders("storage")?,
        miner: arguments.required_number("miner")?,
        io: Bounded(Duration::from_millis(timeout_ms)),
    };
    Ok((arguments, search))
}

fn request(
    arguments: &Arguments,
    Search { storage, miner, io }: Search,
) -> Result<Request, String> {
    let proof_type = ProofType::from_number(arguments.required_number("proof-type")?);
    let p_aux = arguments.get("p-aux")?.map(|text| {
        from_hex::<64>(text).ok_or_else(|| "--p-aux is not 64 bytes in hex".to_string())
    });
    let rows = arguments.number("rows-to-discard")?;
    if rows > Some(Trees::DISCARDED_MAX as u64) {
        return Err(format!(
            "--rows-to-discard exceeds {}",
            Trees::DISCARDED_MAX
        ));
    }
    Ok(Request {
        storage,
        sector: SectorId {
            miner,
            number: arguments.required_number("sector")?,
        },
        size: proof_type.map_err(|error| error.to_string())?.size,
        comm_r: from_hex(arguments.required("comm-r")?).ok_or("--comm-r is not 32 bytes in hex")?,
        p_aux: p_aux.transpose()?.and_then(|bytes| PAux::parse(&bytes)),
        out: arguments.get("out")?.map(PathBuf::from),
        rows_to_discard: rows.map(|rows| rows as usize),
        force: arguments.has("force"),
        io,
    })
}

/// The parent waits for this line, not for the exit, which a thread on a hung mount can delay without limit.
fn finish(outcome: Result<(), RepairError>) -> Result<(), Failure> {
    let error = outcome.as_ref().err().map(describe);
    print(&json!({"done": {"error": error, "peakRssMib": peak_rss_mib()}}));
    Ok(())
}

fn describe(error: &RepairError) -> Value {
    json!({"code": error.cause.code(), "reason": error.reason, "path": error.path})
}
