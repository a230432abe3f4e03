//! Mode `vanilla`: the rules that count storage paths or new sectors, on both sides of their thresholds.

mod common;

use std::fs;
use std::path::Path;

use common::{Client, MINER, WINDOW, request, seal, text};
use frames::encode_sector_list;
use serde_json::{Value, json};

/// The header of a first scan, for `count` empty mount points whose paths have 100 characters.
fn scan_unmounted(count: usize) -> Value {
    let folder = tempfile::tempdir().unwrap();
    let width = 100 - text(folder.path()).len() - 1;
    let paths = Vec::from_iter((0..count).map(|n| folder.path().join(format!("{n:0width$}"))));
    let mut words = vec!["vanilla"];
    for path in &paths {
        fs::create_dir(path).unwrap();
        words.extend(["--storage", text(path)]);
    }
    let mut client = Client::start(&words);
    let scan = json!({"type": "scan", "job": 1, "minerId": MINER, "since": 0, "copies": true});
    client.send(scan, &[]);
    let header = client.next();
    client.finish();
    header
}

fn length(list: &Value) -> Option<usize> {
    list.as_array().map(Vec::len)
}

#[test]
fn every_path_of_a_failed_enclosure_is_reported() {
    assert_eq!(length(&scan_unmounted(106)["problems"]), Some(106));
}

#[test]
fn a_header_holds_the_paths_up_to_40_kib_and_the_problems_that_fit_beside_them() {
    let (listed, unlisted) = (scan_unmounted(330), scan_unmounted(340));
    assert_eq!(length(&listed["paths"]), Some(330));
    assert_eq!(length(&unlisted["paths"]), None);
    let problems = [&listed, &unlisted].map(|header| length(&header["problems"]).unwrap());
    assert!(
        60 < problems[0] && problems[0] < problems[1] && problems[1] < 340,
        "{problems:?}"
    );
}

/// The sectors that a first scan lists, if `count` replicas are all empty.
fn listed_of_empty(root: &Path, count: u64) -> usize {
    fs::create_dir_all(root.join("sealed")).unwrap();
    for sector in 0..count {
        let name = format!("s-t0{MINER}-{sector}");
        fs::write(root.join("sealed").join(&name), []).unwrap();
        fs::create_dir_all(root.join("cache").join(&name)).unwrap();
        fs::write(root.join("cache").join(&name).join("p_aux"), [0; 64]).unwrap();
    }
    let miner = MINER.to_string();
    let (_, lines) = common::command(&["scan", "--storage", text(root), "--miner", &miner]);
    length(&lines[0]["sectors"]).unwrap()
}

#[test]
fn a_scan_checks_the_files_of_1024_new_sectors_and_32_others() {
    let folder = tempfile::tempdir().unwrap();
    assert_eq!(listed_of_empty(folder.path(), 1024 + 32), 0);
    assert_eq!(listed_of_empty(folder.path(), 1024 + 33), 1);
}

/// Whether a sector is proven whose good copy is on the last path, after `corrupt` other copies.
fn is_found_after(corrupt: usize) -> bool {
    let folders = Vec::from_iter((0..=corrupt).map(|_| tempfile::tempdir().unwrap()));
    let mut words = vec!["vanilla"];
    let mut sectors = Vec::new();
    for (position, folder) in folders.iter().enumerate() {
        sectors = seal(folder.path(), "0", &[]);
        words.extend(["--storage", text(folder.path())]);
        if position < corrupt {
            fs::write(
                folder.path().join(format!("sealed/s-t0{MINER}-0")),
                [1; 2048],
            )
            .unwrap();
        }
    }
    let mut client = Client::start(&words);
    client.send(json!({"type": "scan", "job": 1, "minerId": MINER}), &[]);
    client.until("holdings");
    client.send(request("open", 2, WINDOW), &encode_sector_list(&sectors));
    let done = client.until("done").pop().unwrap().0;
    client.finish();
    done["opened"] == 1
}

#[test]
fn a_search_ends_after_16_pairs_of_replica_and_cache() {
    assert_eq!([is_found_after(3), is_found_after(4)], [true, false]);
}
