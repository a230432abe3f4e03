//! Mode `vanilla`: a failed read says whether the sector is still being copied.

mod common;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::Path;
use std::time::{Duration, SystemTime};

use common::{Client, MINER, WINDOW, request, seal, text};
use frames::{Sector, encode_sector_list};
use serde_json::json;

/// The file that each failed sector is waiting for, relative to the storage path. It is empty if there is none.
fn arrivals(root: &Path, sectors: &[Sector]) -> BTreeMap<u64, String> {
    let mut client = Client::start(&["vanilla", "--storage", text(root)]);
    client.send(json!({"type": "scan", "job": 1, "minerId": MINER}), &[]);
    client.until("holdings");
    client.send(request("open", 2, WINDOW), &encode_sector_list(sectors));
    let answers = client.until("done");
    client.finish();
    let headers = answers.iter().map(|(header, _)| header);
    headers
        .filter(|header| header["type"] == "sector-failed")
        .map(|header| {
            let file = header["arriving"].as_str().unwrap_or_default();
            let relative = file.replace(&format!("{}/", text(root)), "");
            (header["sector"].as_u64().unwrap(), relative)
        })
        .collect()
}

/// Sets the modification time of everything below `path`.
fn age(path: &Path, seconds: u64) {
    for entry in fs::read_dir(path).into_iter().flatten() {
        age(&entry.unwrap().path(), seconds);
    }
    let time = SystemTime::now() - Duration::from_secs(seconds);
    File::open(path).unwrap().set_modified(time).unwrap();
}

#[test]
fn a_sector_is_arriving_only_while_one_of_its_files_is_written() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path();
    let sectors = seal(root, "0-9", &[]);
    let name = |folder: &str, n: u64| format!("{folder}/s-t0{MINER}-{n}");
    let path = |folder: &str, n: u64| root.join(name(folder, n));
    let rsync = |n: u64| format!("sealed/.s-t0{MINER}-{n}.AbCdEf");
    fs::remove_file(path("sealed", 1)).unwrap();
    fs::remove_file(path("sealed", 2)).unwrap();
    fs::remove_dir_all(path("cache", 3)).unwrap();
    fs::remove_file(path("sealed", 9)).unwrap();
    age(root, 3600);

    // Lotus downloads the replica of 1, and the cache of 3.
    fs::create_dir(root.join("sealed/fetching")).unwrap();
    fs::write(path("sealed/fetching", 1), [0; 100]).unwrap();
    fs::create_dir_all(path("cache/fetching", 3)).unwrap();
    // rsync copies the missing replica of 2, and replaces the corrupt one of 7.
    fs::write(root.join(rsync(2)), [0; 100]).unwrap();
    fs::write(root.join(rsync(7)), [0; 100]).unwrap();
    fs::write(path("sealed", 7), [1; 2048]).unwrap();
    // `mv` fills the replica of 4, and a file in the cache of 5.
    fs::write(path("sealed", 4), [0; 100]).unwrap();
    fs::write(path("cache", 5).join("p_aux"), [0; 10]).unwrap();
    // The replica of 6 is complete but corrupt. The copies of 8 and 9 stopped long ago.
    fs::write(path("sealed", 6), [1; 2048]).unwrap();
    fs::write(path("sealed", 8), [0; 100]).unwrap();
    age(&path("sealed", 8), 600);
    fs::write(path("sealed/fetching", 9), [0; 100]).unwrap();
    age(&path("sealed/fetching", 9), 600);

    let expected = [
        (1, name("sealed/fetching", 1)),
        (2, rsync(2)),
        (3, name("cache/fetching", 3)),
        (4, name("sealed", 4)),
        (5, name("cache", 5)),
        (6, String::new()),
        (7, rsync(7)),
        (8, String::new()),
        (9, String::new()),
    ];
    assert_eq!(arrivals(root, &sectors), expected.into());
}
