//! `params generate-test` and `params verify`.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::time::Instant;

use frames::{PostKind, ProofType, SectorSize};
use proofs_core::{
    Digest, Digester, Settings, apply_settings, generate_parameters, parameter_stem,
    published_digest,
};
use serde_json::json;

use super::fast_setup::FastSetup;
use super::params_output::{print_event, write_file};
use super::print;
use crate::arguments::Arguments;
use crate::error::Failure;
use crate::key_folder::{KeyFolder, proof_types};

/// `generate-test …` or `verify …`.
pub fn run(words: &[String]) -> Result<(), Failure> {
    match words.split_first() {
        Some((command, rest)) if command == "generate-test" => generate_test(rest),
        Some((command, rest)) if command == "verify" => verify(rest),
        _ => Err(Failure::arguments(
            "params needs generate-test or verify".to_string(),
        )),
    }
}

fn generate_test(words: &[String]) -> Result<(), Failure> {
    let arguments = Arguments::parse(
        words,
        &["dir", "size", "kind", "seed", "threads", "sectors"],
        &["fast", "vk-only"],
    )
    .map_err(Failure::arguments)?;
    let threads = arguments.threads().map_err(Failure::arguments)?;
    let folder = Path::new(arguments.required("dir").map_err(Failure::arguments)?);
    let size = size(&arguments)?;
    let seed = arguments
        .number("seed")
        .map_err(Failure::arguments)?
        .unwrap_or(0);
    let kinds = kinds(&arguments)?;
    let fast = FastSetup {
        seed,
        threads,
        vk_only: arguments.has("vk-only"),
        sectors: sectors(&arguments, &kinds)?,
    };
    if !arguments.has("fast") && (fast.vk_only || fast.sectors.is_some()) {
        return Err(Failure::arguments(
            "--vk-only and --sectors need --fast".to_string(),
        ));
    }
    apply_settings(&Settings {
        threads,
        parent_cache: None,
    });
    fs::create_dir_all(folder)
        .map_err(|error| Failure::io(format!("{}: {error}", folder.display())))?;
    let lock = lock(folder)?;
    // Refuse to mix test keys with published keys.
    KeyFolder::open(folder, true)?;
    for kind in kinds {
        let proof_type = ProofType { kind, size };
        if arguments.has("fast") {
            fast.generate(folder, proof_type)?;
        } else {
            generate_one(folder, proof_type, seed)?;
        }
    }
    drop(lock);
    print(&json!({"event": "finished", "dir": folder}));
    Ok(())
}

fn size(arguments: &Arguments) -> Result<SectorSize, Failure> {
    let name = arguments
        .get("size")
        .map_err(Failure::arguments)?
        .unwrap_or("2KiB");
    match SectorSize::from_name(name) {
        Some(size @ (SectorSize::KiB2 | SectorSize::MiB8 | SectorSize::MiB512)) => Ok(size),
        Some(size) if arguments.has("fast") => Ok(size),
        Some(_) => Err(Failure::arguments(format!(
            "--size {name} is too large for the library's setup; add --fast, or fetch the published files"
        ))),
        None => Err(Failure::arguments(format!(
            "--size {name} is not one of 2KiB, 8MiB, 512MiB, 32GiB, 64GiB"
        ))),
    }
}

fn sectors(arguments: &Arguments, kinds: &[PostKind]) -> Result<Option<usize>, Failure> {
    let max = proof_types()
        .map(ProofType::sectors_max)
        .fold(1, usize::max);
    match arguments.number("sectors").map_err(Failure::arguments)? {
        None => Ok(None),
        Some(count) if kinds == [PostKind::Window] && (1..=max as u64).contains(&count) => {
            Ok(Some(count as usize))
        }
        Some(_) => Err(Failure::arguments(format!(
            "--sectors needs --kind window and a number from 1 to {max}"
        ))),
    }
}

fn kinds(arguments: &Arguments) -> Result<Vec<PostKind>, Failure> {
    match arguments.get("kind").map_err(Failure::arguments)? {
        None | Some("window") => Ok(vec![PostKind::Window]),
        Some("winning") => Ok(vec![PostKind::Winning]),
        Some("both") => Ok(vec![PostKind::Window, PostKind::Winning]),
        Some(other) => Err(Failure::arguments(format!(
            "--kind {other} is not one of window, winning, both"
        ))),
    }
}

/// Concurrent processes wait on this lock and then find the finished files.
fn lock(folder: &Path) -> Result<File, Failure> {
    let path = folder.join(".generate.lock");
    let failed = |error: io::Error| Failure::io(format!("{}: {error}", path.display()));
    let file = File::create(&path).map_err(failed)?;
    file.lock().map_err(failed)?;
    Ok(file)
}

fn generate_one(folder: &Path, proof_type: ProofType, seed: u64) -> Result<(), Failure> {
    let stem = parameter_stem(proof_type).map_err(|error| Failure::library(error.to_string()))?;
    let parameters = folder.join(format!("{stem}.params"));
    let key = folder.join(format!("{stem}.vk"));
    let event = |event, start| print_event(event, &format!("{stem}.params"), proof_type, start);
    if parameters.exists() && key.exists() {
        check_pair(folder, proof_type)?;
        event("exists", None);
        return Ok(());
    }
    event("start", None);
    let start = Instant::now();
    let mut key_bytes = Vec::new();
    write_file(&parameters, |writer| {
        key_bytes = generate_parameters(proof_type, seed, writer)
            .map_err(|error| io::Error::other(error.to_string()))?;
        Ok(())
    })?;
    // The key is written last, so a node that finds it also finds complete parameters.
    write_file(&key, |writer| writer.write_all(&key_bytes))?;
    event("done", Some(start));
    Ok(())
}

/// Checks that both files parse.
fn check_pair(folder: &Path, proof_type: ProofType) -> Result<(), Failure> {
    let mut keys = KeyFolder::open(folder, true)?;
    keys.key(proof_type)
        .map(drop)
        .and_then(|()| keys.parameters(proof_type).map(drop))
        .map_err(|error| Failure {
            code: error.code.text(),
            reason: error.reason,
            advice: "remove the damaged file and run the command again",
        })
}

fn verify(words: &[String]) -> Result<(), Failure> {
    let arguments = Arguments::parse(words, &["dir"], &["test"]).map_err(Failure::arguments)?;
    let folder = Path::new(arguments.required("dir").map_err(Failure::arguments)?);
    let test = arguments.has("test");
    let mut keys = KeyFolder::open(folder, test)?;
    let mut bad = 0;
    for proof_type in proof_types() {
        let stem =
            parameter_stem(proof_type).map_err(|error| Failure::library(error.to_string()))?;
        for extension in ["vk", "params"] {
            let name = format!("{stem}.{extension}");
            if !folder.join(&name).exists() {
                continue;
            }
            let published = is_published(&folder.join(&name), &name)?;
            let checked = match extension {
                "vk" => keys.key(proof_type).map(drop),
                _ => keys.parameters(proof_type).map(drop),
            };
            let detail = match checked {
                Err(error) => Some(error.reason),
                Ok(()) if !published && !test => {
                    Some("the digest is not the published one".to_string())
                }
                Ok(()) => None,
            };
            bad += usize::from(detail.is_some());
            print(&json!({
                "file": name, "published": published, "ok": detail.is_none(), "detail": detail,
            }));
        }
    }
    if bad == 0 {
        return Ok(());
    }
    Err(Failure {
        code: "bad-params",
        reason: format!("{bad} files failed verification"),
        advice: "fetch the published files again, or generate test parameters in a separate folder",
    })
}

fn is_published(path: &Path, name: &str) -> Result<bool, Failure> {
    let failed = |error: io::Error| Failure::io(format!("{}: {error}", path.display()));
    let mut file = File::open(path).map_err(failed)?;
    let mut sink = DigestWriter(Digester::new());
    io::copy(&mut file, &mut sink).map_err(failed)?;
    let digest: Digest = sink.0.finish();
    Ok(published_digest(name) == Some(digest))
}

struct DigestWriter(Digester);

impl Write for DigestWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
