//! Mode `vanilla`: file selection, failure codes, scheduling and scans.

mod common;

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use common::{
    Client, MINER, RANDOMNESS, WINDOW, WINNING, open_all, recorded_sectors, request, seal, text,
    vanilla_len, vectors, with,
};
use frames::limits::{CANDIDATES_MAX, STUCK_READS_MAX};
use frames::{Sector, encode_sector_list};
use serde_json::{Value, json};

/// Requests vanilla proofs and returns the code of each failure.
fn failures(storage: &[&Path], sectors: &[Sector]) -> BTreeMap<u64, String> {
    let mut words = vec!["vanilla"];
    for folder in storage {
        words.extend(["--storage", text(folder)]);
    }
    let mut client = Client::start(&words);
    client.send(request("open", 1, WINDOW), &encode_sector_list(sectors));
    let answers = client.until("done");
    let (done, _) = answers.last().unwrap();
    let failed: BTreeMap<u64, String> = answers
        .iter()
        .filter(|(header, _)| header["type"] == "sector-failed")
        .map(|(header, _)| {
            assert!(!header["detail"].as_str().unwrap().is_empty());
            let code = header["code"].as_str().unwrap().to_string();
            (header["sector"].as_u64().unwrap(), code)
        })
        .collect();
    assert_eq!(done["failed"], failed.len());
    assert_eq!(done["opened"], sectors.len() - failed.len());
    client.finish();
    failed
}

fn edit(path: &Path, change: impl FnOnce(&mut Vec<u8>)) {
    let mut bytes = fs::read(path).unwrap();
    change(&mut bytes);
    fs::write(path, bytes).unwrap();
}

#[test]
fn recorded_sectors_open() {
    let sectors = recorded_sectors();
    let header = with(request("open", 1, WINDOW), "minerId", 1001);
    let storage = vectors().join("storage");
    let mut client = Client::start(&["vanilla", "--storage", text(&storage)]);
    client.send(header, &encode_sector_list(&sectors));
    let done = client.until("done").pop().unwrap().0;
    assert_eq!((&done["opened"], &done["failed"]), (&json!(6), &json!(0)));
    client.finish();
}

#[test]
fn each_damage_has_its_code_and_stops_no_other_sector() {
    let folder = tempfile::tempdir().unwrap();
    let sectors = seal(folder.path(), "0-9", &[]);
    let replica = |n: u64| folder.path().join(format!("sealed/s-t0{MINER}-{n}"));
    let cache = |n: u64| folder.path().join(format!("cache/s-t0{MINER}-{n}"));
    let tree = |n: u64| cache(n).join("sc-02-data-tree-r-last.dat");
    fs::remove_file(replica(1)).unwrap();
    edit(&replica(2), |bytes| bytes.truncate(2047));
    edit(&replica(3), |bytes| {
        bytes.iter_mut().step_by(32).for_each(|byte| *byte ^= 1);
    });
    edit(&cache(4).join("p_aux"), |bytes| bytes[0] ^= 1);
    edit(&cache(5).join("p_aux"), |bytes| bytes.truncate(63));
    fs::remove_file(tree(6)).unwrap();
    edit(&tree(7), |bytes| bytes.truncate(31));
    fs::remove_file(replica(8)).unwrap();
    fs::create_dir(replica(8)).unwrap();
    edit(&tree(9), |bytes| bytes[0] ^= 1);
    let expected = [
        (1, "missing"),
        (2, "short"),
        (3, "failed"),
        (4, "mismatch"),
        (5, "short"),
        (6, "missing"),
        (7, "short"),
        (8, "unreadable"),
        (9, "failed"),
    ];
    let expected = expected.map(|(n, code)| (n, code.to_string())).into();
    assert_eq!(failures(&[folder.path()], &sectors), expected);
}

#[test]
fn an_absent_sector_is_missing_and_a_wrong_comm_r_is_a_mismatch() {
    let folder = tempfile::tempdir().unwrap();
    let mut sectors = seal(folder.path(), "0-1", &[]);
    sectors[1].comm_r = sectors[0].comm_r;
    sectors.push(Sector {
        number: 9,
        ..sectors[0]
    });
    let failed = failures(&[folder.path()], &sectors);
    assert_eq!(failed[&1], "mismatch");
    assert_eq!(failed[&9], "missing");
}

#[test]
fn comm_r_decides_between_sealed_and_updated_files() {
    let folder = tempfile::tempdir().unwrap();
    let updated = seal(folder.path(), "0", &["--snap", "1"]);
    let other = tempfile::tempdir().unwrap();
    let sealed = seal(other.path(), "0", &[]);
    assert_ne!(updated, sealed);
    let proofs = [&updated, &sealed].map(|sectors| open_all(folder.path(), WINDOW, sectors));
    assert_ne!(proofs[0], proofs[1]);
}

#[test]
fn replica_and_cache_may_be_in_different_paths_and_a_bad_copy_is_ignored() {
    let (first, second) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let sectors = seal(first.path(), "0-1", &[]);
    fs::create_dir_all(second.path().join("sealed")).unwrap();
    for n in 0..2 {
        let name = format!("sealed/s-t0{MINER}-{n}");
        // The second folder has the mainnet form of the name.
        let copy = format!("sealed/s-f0{MINER}-{n}");
        fs::copy(first.path().join(&name), second.path().join(copy)).unwrap();
        match n {
            0 => fs::remove_file(first.path().join(&name)).unwrap(),
            _ => edit(&first.path().join(&name), |bytes| bytes.fill(1)),
        }
    }
    assert!(failures(&[first.path(), second.path()], &sectors).is_empty());
}

#[test]
fn winning_takes_one_sector_and_66_challenges() {
    let folder = tempfile::tempdir().unwrap();
    let sectors = seal(folder.path(), "0-1", &[]);
    let proofs = open_all(folder.path(), WINNING, &sectors[..1]);
    assert_eq!(proofs[0].len(), vanilla_len(WINNING));
    let mut client = Client::start(&["vanilla", "--storage", text(folder.path())]);
    client.send(request("open", 1, WINNING), &encode_sector_list(&sectors));
    assert_eq!(client.next()["code"], "bad-sector-list");
    client.finish();
}

#[test]
fn wrong_requests_are_refused() {
    let good = recorded_sectors();
    let list = encode_sector_list(&good[..2]);
    let reversed = encode_sector_list(&[good[1], good[0]]);
    let twice = encode_sector_list(&[good[0], good[0]]);
    let ones = encode_sector_list(&[Sector {
        number: 1,
        comm_r: [0xff; 32],
    }]);
    let open = || request("open", 3, WINDOW);
    let unmasked = RANDOMNESS[..62].to_string() + "40";
    let cases: [(Value, &[u8], &str); 10] = [
        (open(), &reversed, "bad-sector-list"),
        (open(), &twice, "bad-sector-list"),
        (open(), &ones, "bad-sector-list"),
        (open(), &list[1..], "bad-sector-list"),
        (open(), &[], "bad-sector-list"),
        (
            with(open(), "randomness", unmasked),
            &list,
            "bad-randomness",
        ),
        (with(open(), "randomness", "11"), &list, "bad-randomness"),
        (
            with(open(), "proofType", 5),
            &list,
            "unsupported-proof-type",
        ),
        (
            with(open(), "proofType", 15),
            &list,
            "unsupported-proof-type",
        ),
        (with(open(), "minerId", 1u64 << 60), &list, "bad-request"),
    ];
    let storage = vectors().join("storage");
    let mut client = Client::start(&["vanilla", "--storage", text(&storage)]);
    for (header, body, code) in cases {
        client.send(header, body);
        let failed = client.next();
        assert_eq!(
            (&failed["type"], &failed["code"]),
            (&json!("failed"), &json!(code))
        );
        assert_eq!(failed["job"], 3);
    }
    client.finish();
}

#[test]
fn jobs_take_turns_and_a_cancelled_one_ends() {
    let folder = tempfile::tempdir().unwrap();
    let sectors = seal(folder.path(), "0-149", &[]);
    let mut client = Client::start(&[
        "vanilla",
        "--storage",
        text(folder.path()),
        "--threads",
        "1",
    ]);
    let list = encode_sector_list(&sectors);
    client.send(request("open", 1, WINDOW), &list);
    client.send(request("open", 1, WINDOW), &list);
    client.send(request("open", 2, WINDOW), &list);
    client.send(
        request("open", 3, WINDOW),
        &encode_sector_list(&sectors[..3]),
    );
    client.send(json!({"type": "cancel", "job": 2}), &[]);
    client.send(json!({"type": "cancel", "job": 99}), &[]);
    let (mut order, mut done) = (Vec::new(), BTreeMap::new());
    while done.len() < 3 {
        let answer = client.next();
        let job = answer["job"].as_u64().unwrap();
        match answer["type"].as_str().unwrap() {
            "sector" => order.push(job),
            "done" => drop(done.insert(job, answer)),
            "failed" => assert_eq!(answer["code"], "duplicate-job"),
            other => panic!("{other}"),
        }
    }
    assert_eq!(
        (&done[&1]["opened"], &done[&1]["cancelled"]),
        (&json!(150), &json!(false))
    );
    assert_eq!(done[&2]["cancelled"], true);
    assert!(done[&2]["opened"].as_u64().unwrap() < 150);
    assert_eq!(done[&3]["opened"], 3);
    // Job 3 came behind 150 waiting sectors and did not wait for them.
    let last = order.iter().rposition(|job| *job == 3).unwrap();
    assert!(last < 60, "{last}");
    client.finish();
}

/// Makes reads of the sector block until the returned file is written.
fn make_slow(folder: &Path, sector: u64) -> PathBuf {
    let path = folder.join(format!("cache/s-t0{MINER}-{sector}/p_aux"));
    fs::remove_file(&path).unwrap();
    let made = Command::new("mkfifo").arg(&path).status().unwrap();
    assert!(made.success());
    path
}

/// Starts a worker that has indexed the storage paths.
fn scanned(storage: &[&Path]) -> Client {
    let mut words = vec!["vanilla", "--threads", "1"];
    for folder in storage {
        words.extend(["--storage", text(folder)]);
    }
    let mut client = Client::start(&words);
    client.send(json!({"type": "scan", "job": 1, "minerId": MINER}), &[]);
    client.until("holdings");
    client
}

/// The sector's failure code, or "proof".
fn outcome(client: &mut Client, sector: Sector) -> String {
    client.send(request("open", 9, WINDOW), &encode_sector_list(&[sector]));
    let (answer, _) = client.until("done").swap_remove(0);
    answer["code"].as_str().unwrap_or("proof").to_string()
}

#[test]
fn a_hung_disk_does_not_delay_other_disks() {
    let [slow, good] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let mut sectors = seal(slow.path(), &format!("0-{STUCK_READS_MAX}"), &[]);
    for sector in &sectors {
        make_slow(slow.path(), sector.number);
    }
    sectors.extend(seal(good.path(), "100", &[]));
    let mut client = scanned(&[slow.path(), good.path()]);
    client.send(request("open", 3, WINDOW), &encode_sector_list(&sectors));
    assert_eq!(client.next()["sector"], 100);
    client.finish();
}

#[test]
fn a_few_hung_sectors_do_not_disable_their_disk() {
    let folder = tempfile::tempdir().unwrap();
    let sectors = seal(folder.path(), "0-4", &[]);
    for sector in 0..4 {
        make_slow(folder.path(), sector);
    }
    let mut client = scanned(&[folder.path()]);
    client.send(request("open", 3, WINDOW), &encode_sector_list(&sectors));
    let first = client.next();
    assert_eq!(
        (&first["type"], &first["sector"]),
        (&json!("sector"), &json!(4))
    );
    client.finish();
}

#[test]
fn a_link_to_a_hung_cache_gives_way_to_a_cache_on_another_path() {
    let [first, second, mount] = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let sectors = seal(first.path(), "0", &[]);
    seal(second.path(), "0", &[]);
    seal(mount.path(), "0", &[]);
    let [replica, cache] = ["sealed", "cache"].map(|name| format!("{name}/s-t0{MINER}-0"));
    fs::remove_file(second.path().join(replica)).unwrap();
    fs::remove_dir_all(first.path().join(&cache)).unwrap();
    symlink(mount.path().join(&cache), first.path().join(&cache)).unwrap();
    let mut client = scanned(&[first.path(), second.path()]);
    make_slow(mount.path(), 0);
    assert_eq!(outcome(&mut client, sectors[0]), "proof");
    client.finish();
}

#[test]
fn a_damaged_cache_gives_way_to_a_cache_on_another_path() {
    let [first, second] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let sectors = seal(first.path(), "0-2", &[]);
    seal(second.path(), "0-2", &[]);
    fs::remove_dir_all(second.path().join("sealed")).unwrap();
    let tree = |n| {
        first
            .path()
            .join(format!("cache/s-t0{MINER}-{n}/sc-02-data-tree-r-last.dat"))
    };
    fs::remove_file(tree(0)).unwrap();
    edit(&tree(1), |bytes| bytes.truncate(1));
    edit(&tree(2), |bytes| bytes[0] ^= 1);
    let mut client = scanned(&[first.path(), second.path()]);
    for sector in sectors {
        assert_eq!(outcome(&mut client, sector), "proof");
    }
    client.finish();
}

#[test]
fn the_indexed_path_is_tried_first() {
    let folders = Vec::from_iter((0..=CANDIDATES_MAX).map(|_| tempfile::tempdir().unwrap()));
    let paths = Vec::from_iter(folders.iter().map(|folder| folder.path()));
    let sectors = seal(paths[CANDIDATES_MAX], "0", &[]);
    let mut client = scanned(&paths);
    // Enough corrupt copies in earlier paths to use up all attempts.
    for path in &paths[..CANDIDATES_MAX] {
        seal(path, "0", &[]);
        fs::write(path.join(format!("sealed/s-t0{MINER}-0")), [1; 2048]).unwrap();
    }
    assert_eq!(outcome(&mut client, sectors[0]), "proof");
    client.finish();
}

#[test]
fn unreadable_paths_do_not_use_up_attempts() {
    let folder = tempfile::tempdir().unwrap();
    let mut sectors = seal(folder.path(), "0", &[]);
    sectors.push(Sector {
        number: 9,
        ..sectors[0]
    });
    let refuses = folder.path().join("refuses");
    symlink(&refuses, &refuses).unwrap();
    let mut paths = vec![refuses.as_path(); CANDIDATES_MAX];
    paths.push(folder.path());
    assert_eq!(
        failures(&paths, &sectors),
        [(9, "unreadable".into())].into()
    );
}

#[test]
fn the_sectors_of_an_unmounted_path_are_unavailable_not_missing() {
    let [disk, folder] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let held = seal(disk.path(), "0", &[])[0];
    let root = folder.path().join("mount");
    symlink(disk.path(), &root).unwrap();
    let mut client = scanned(&[&root]);
    fs::remove_file(&root).unwrap();
    fs::create_dir(&root).unwrap();
    assert_eq!(outcome(&mut client, held), "unavailable");
    assert_eq!(
        outcome(&mut client, Sector { number: 9, ..held }),
        "missing"
    );
    fs::create_dir(root.join("sealed")).unwrap();
    assert_eq!(outcome(&mut client, held), "missing");
    client.finish();
}

#[test]
fn a_mismatch_names_the_comm_r_of_the_files() {
    let folder = tempfile::tempdir().unwrap();
    let sector = seal(folder.path(), "0", &[])[0];
    let mut client = scanned(&[folder.path()]);
    let other = Sector {
        comm_r: [0; 32],
        ..sector
    };
    client.send(request("open", 2, WINDOW), &encode_sector_list(&[other]));
    let ending = format!("comm_r {}", frames::to_hex(&sector.comm_r));
    assert!(client.next()["detail"].as_str().unwrap().ends_with(&ending));
    client.finish();
}

#[test]
fn a_winning_post_sector_does_not_wait_for_others() {
    let folder = tempfile::tempdir().unwrap();
    let sectors = seal(folder.path(), "0-8", &[]);
    // More than the initial I/O depth.
    let slow = Vec::from_iter((0..8).map(|sector| make_slow(folder.path(), sector)));
    let storage = text(folder.path());
    let mut client = Client::start(&["vanilla", "--storage", storage, "--threads", "1"]);
    client.send(
        request("open", 1, WINDOW),
        &encode_sector_list(&sectors[..8]),
    );
    let block = encode_sector_list(&sectors[8..]);
    client.send(request("open", 2, WINNING), &block);
    let answers = client.until("done");
    assert!(answers.iter().all(|(header, _)| header["job"] == 2));
    assert_eq!(answers[0].0["type"], "sector");
    slow.iter().for_each(|p_aux| fs::write(p_aux, []).unwrap());
    let (done, _) = client.until("done").pop().unwrap();
    assert_eq!((&done["opened"], &done["failed"]), (&json!(0), &json!(8)));
    client.finish();
}

#[test]
fn a_scan_lists_the_sectors_with_a_replica_and_a_p_aux() {
    let folder = tempfile::tempdir().unwrap();
    seal(folder.path(), "3-6", &["--snap", "1"]);
    fs::remove_file(folder.path().join(format!("sealed/s-t0{MINER}-4"))).unwrap();
    fs::remove_file(folder.path().join(format!("cache/s-t0{MINER}-5/p_aux"))).unwrap();
    let other = tempfile::tempdir().unwrap();
    let folders = [other.path(), folder.path()].map(text);
    let mut client = Client::start(&["vanilla", "--storage", folders[0], "--storage", folders[1]]);
    // Each sector is followed by the position of its storage path.
    for (miner, expected) in [(MINER, vec![3u64, 1, 6, 1]), (MINER + 1, vec![])] {
        client.send(json!({"type": "scan", "job": 1, "minerId": miner}), &[]);
        let (header, body) = client.next_frame();
        assert_eq!(
            (&header["type"], &header["folders"]),
            (&json!("holdings"), &json!(2))
        );
        let bytes: Vec<u8> = expected.iter().flat_map(|n| n.to_le_bytes()).collect();
        assert_eq!(body, bytes);
    }
    client.finish();
    let miner = MINER.to_string();
    let (code, lines) =
        common::command(&["scan", "--storage", text(folder.path()), "--miner", &miner]);
    assert_eq!((code, &lines[0]["sectors"]), (0, &json!([3, 6])));
}
