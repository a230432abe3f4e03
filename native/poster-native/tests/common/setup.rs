//! A sealed 2 KiB partition with spooled vanilla proofs and test parameters.

use std::process::Command;

use frames::{Sector, encode_sector_list};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{Client, WINDOW, open_all, params, request, seal, spool, text, with};

pub struct Setup {
    pub folder: TempDir,
    pub sectors: Vec<Sector>,
    pub params: String,
}

impl Setup {
    pub fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let sectors = seal(folder.path(), "4-5", &[]);
        let proofs = open_all(folder.path(), WINDOW, &sectors);
        spool(&folder.path().join("spool"), &proofs);
        Self {
            folder,
            sectors,
            params: params("window"),
        }
    }

    /// A worker in mode `prove`.
    pub fn prover(&self, more: &[&str], environment: &[(&str, &str)]) -> Client {
        let mut words = vec!["prove", "--params", &self.params, "--test-params"];
        words.extend(more);
        Client::start_with(&words, environment)
    }

    /// Asks for a proof of the partition.
    pub fn send(&self, prover: &mut Client, job: u32) {
        self.send_with(prover, job, &[]);
    }

    /// The same with more fields in the request.
    pub fn send_with(&self, prover: &mut Client, job: u32, fields: &[(&str, Value)]) {
        let path = self.folder.path().join("spool");
        let header = with(request("prove", job, WINDOW), "spool", text(&path));
        let header = with(header, "slots", [0, 1]);
        let header = fields.iter().fold(header, |header, (name, value)| {
            with(header, name, value.clone())
        });
        prover.send(header, &encode_sector_list(&self.sectors));
    }

    /// Whether the stock verifier takes a proof of the partition.
    pub fn verifies(&self, proof: &[u8]) -> bool {
        let list = encode_sector_list(&self.sectors);
        let mut verifier = Client::start(&["verify", "--params", &self.params, "--test-params"]);
        let question = with(request("verify-post", 1, WINDOW), "proofLen", proof.len());
        verifier.send(question, &[proof, &list].concat());
        let answer = verifier.next();
        verifier.finish();
        answer["ok"] == json!(true)
    }

    /// Compares both provers; the exit code and the answer.
    pub fn self_test(&self, more: &[&str], environment: &[(&str, &str)]) -> (i32, Value) {
        let output = Command::new(env!("CARGO_BIN_EXE_poster-native"))
            .args(["self-test", "--params", &self.params, "--test-params"])
            .args(["--proof-type", "10"])
            .args(more)
            .envs(environment.iter().copied())
            .output()
            .unwrap();
        let answer = serde_json::from_slice(&output.stdout).unwrap();
        (output.status.code().unwrap(), answer)
    }
}
