//! The one-shot commands.

mod fast_setup;
pub mod params;
mod params_output;
pub mod repair;
pub mod sample_vanilla;
pub mod scan;
pub mod seal;
pub mod self_test;
pub mod version;

use std::process::ExitCode;

use serde_json::{Value, json};

use crate::error::Failure;
use crate::system::die_with_parent;

/// Runs a command; a failure is printed as JSON on stdout, where a script looks for it, and ends with exit code 1.
pub fn run(words: &[String], command: fn(&[String]) -> Result<(), Failure>) -> ExitCode {
    die_with_parent();
    match command(words) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            report(&failure);
            ExitCode::from(1)
        }
    }
}

fn report(failure: &Failure) {
    print(&json!({"error": failure.to_json()}));
}

/// One line on stdout.
pub fn print(line: &Value) {
    println!("{line}");
}
