//! `scan`: lists a miner's sectors in the storage paths.

use serde_json::json;

use super::print;
use crate::arguments::Arguments;
use crate::error::Failure;
use crate::modes::vanilla::{Scanner, Storage};

/// `--storage DIR... --miner N`.
pub fn run(words: &[String]) -> Result<(), Failure> {
    let arguments =
        Arguments::parse(words, &["storage", "miner"], &[]).map_err(Failure::arguments)?;
    let storage = arguments.folders("storage").map_err(Failure::arguments)?;
    let miner = arguments
        .required_number("miner")
        .map_err(Failure::arguments)?;
    let sectors = Scanner::new(&Storage::new(storage)).holdings(miner);
    print(&json!({"miner": miner, "sectors": sectors}));
    Ok(())
}
