//! Repairs of really sealed and snapped sectors, and tree files of every shape, compared with those of rust-fil-proofs.

mod full_size;

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::Duration;

use cache_repair::{
    Bounded, Cause, Event, PAux, Repaired, Request, SectorId, Trees, build_trees, repair,
};
use filecoin_proofs::{
    MerkleTreeTrait, SectorShapeBase, SectorShapeSub8, SectorShapeTop2, generate_tree_r_last,
};
use frames::{SectorSize, Shape, Word};
use proofs_core::{SealRequest, UpdateRequest, apply_settings, seal_sector, update_sector};
use rand::{RngCore, SeedableRng};
use tempfile::{TempDir, tempdir};

const IO: Bounded = Bounded(Duration::from_secs(600));
const TREE: &str = "sc-02-data-tree-r-last.dat";
const REPLICA: &str = "sealed/s-t01000-7";
const CACHE: &str = "cache/s-t01000-7";
const UPDATE: &str = "update/s-t01000-7";
const UPDATE_CACHE: &str = "update-cache/s-t01000-7";

/// File contents by relative path.
type Files = BTreeMap<PathBuf, Vec<u8>>;

/// A sector that was sealed and then snapped.
struct Sealed {
    files: Files,
    comm_r: Word,
    updated_comm_r: Word,
    /// The directory that its t_aux names.
    cache: PathBuf,
}

static SEALED: LazyLock<Sealed> = LazyLock::new(|| {
    let folder = tempdir().unwrap();
    let at = |name| folder.path().join(name);
    apply_settings(&proofs_core::Settings {
        threads: 2,
        parent_cache: Some(&at("parents")),
    });
    for directory in [CACHE, UPDATE_CACHE, "sealed", "update"] {
        fs::create_dir_all(at(directory)).unwrap();
    }
    fs::write(at(REPLICA), []).unwrap();
    fs::write(at(UPDATE), [0; 2048]).unwrap();
    let comm_r = seal_sector(&SealRequest {
        size: SectorSize::KiB2,
        miner: 1000,
        sector: 7,
        ticket: [1; 32],
        cache: &at(CACHE),
        replica: &at(REPLICA),
    });
    let updated_comm_r = update_sector(&UpdateRequest {
        size: SectorSize::KiB2,
        data: &[5; 2032],
        staged: &at("staged"),
        sealed: &at(REPLICA),
        sealed_cache: &at(CACHE),
        replica: &at(UPDATE),
        cache: &at(UPDATE_CACHE),
    });
    let mut files = files_in(folder.path());
    let kept = ["s-t01000-7", "p_aux", "t_aux", TREE];
    files.retain(|path, _| kept.iter().any(|name| path.ends_with(name)));
    Sealed {
        files,
        comm_r: comm_r.unwrap(),
        updated_comm_r: updated_comm_r.unwrap(),
        cache: at(CACHE),
    }
});

fn files_in(root: &Path) -> Files {
    let (mut files, mut folders) = (Files::new(), vec![root.to_path_buf()]);
    while let Some(folder) = folders.pop() {
        for path in fs::read_dir(folder).unwrap().map(|it| it.unwrap().path()) {
            if path.is_dir() {
                folders.push(path);
            } else {
                let name = path.strip_prefix(root).unwrap().into();
                files.insert(name, fs::read(&path).unwrap());
            }
        }
    }
    files
}

fn original(folder: &str, name: &str) -> Vec<u8> {
    SEALED.files[&Path::new(folder).join(name)].clone()
}

/// A storage path with these entries of the sealed sector.
fn storage(entries: &[&str]) -> TempDir {
    let root = tempdir().unwrap();
    for (name, bytes) in &SEALED.files {
        if entries.iter().any(|entry| name.starts_with(entry)) {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, bytes).unwrap();
        }
    }
    root
}

fn request(roots: &[&TempDir]) -> Request {
    Request {
        storage: roots.iter().map(|root| root.path().into()).collect(),
        sector: SectorId {
            miner: 1000,
            number: 7,
        },
        size: SectorSize::KiB2,
        comm_r: SEALED.comm_r,
        p_aux: None,
        out: None,
        rows_to_discard: None,
        force: false,
        io: IO,
    }
}

fn with_copy(roots: &[&TempDir]) -> Request {
    Request {
        p_aux: PAux::parse(&original(CACHE, "p_aux")),
        ..request(roots)
    }
}

fn run_all(request: &Request) -> Vec<Result<Repaired, Cause>> {
    let mut copies = Vec::new();
    let outcome = repair(request, &mut |event| {
        if let Event::Copy(_, outcome) = event {
            copies.push(outcome.map_err(|error| error.cause));
        }
    });
    copies.extend(outcome.err().map(|error| Err(error.cause)));
    copies
}

fn run(request: &Request) -> Result<Repaired, Cause> {
    let [only] = run_all(request).try_into().unwrap();
    only
}

fn flip(file: &Path, at: usize) -> Vec<u8> {
    let mut bytes = fs::read(file).unwrap();
    bytes[at] ^= 1;
    fs::write(file, &bytes).unwrap();
    bytes
}

fn assert_original(root: &Path, cache: &str) {
    for name in ["p_aux", TREE] {
        let found = fs::read(root.join(cache).join(name)).unwrap();
        assert_eq!(found, original(cache, name), "{name}");
    }
}

fn random_replica(folder: &Path, shape: Shape) -> PathBuf {
    let mut content = vec![0; 32 * shape.leaves() as usize];
    rand_chacha::ChaCha8Rng::seed_from_u64(1).fill_bytes(&mut content);
    content.chunks_mut(32).for_each(|node| node[31] &= 0x3f);
    fs::write(folder.join("replica"), content).unwrap();
    folder.join("replica")
}

fn shape(size: SectorSize, base_levels: usize) -> Shape {
    Shape {
        base_levels,
        ..size.shape()
    }
}

fn assert_equals_library<Tree: 'static + MerkleTreeTrait>(shape: Shape) {
    LazyLock::force(&SEALED);
    let [folder, ours, theirs] = [(); 3].map(|()| tempdir().unwrap());
    let replica = random_replica(folder.path(), shape);
    let expected = generate_tree_r_last::<_, _, Tree>(32 * shape.leaves(), &replica, &theirs);
    let trees = Trees::new(shape, Trees::DEFAULT_DISCARDED);
    let root = build_trees(IO, &replica, trees, ours.path(), &mut |_| ()).unwrap();
    assert_eq!(root, AsRef::<[u8]>::as_ref(&expected.unwrap()));
    assert!(files_in(ours.path()) == files_in(theirs.path()));
}

#[test]
fn tree_files_of_every_shape_equal_the_librarys() {
    assert_equals_library::<SectorShapeBase>(shape(SectorSize::MiB8, 5));
    assert_equals_library::<SectorShapeSub8>(shape(SectorSize::GiB32, 4));
    assert_equals_library::<SectorShapeTop2>(shape(SectorSize::GiB64, 4));
}

/// Rows are stored lowest first, so a file that discards more rows is the end of one that discards fewer.
#[test]
fn every_number_of_discarded_rows_stores_the_same_tree() {
    let (folder, shape) = (tempdir().unwrap(), shape(SectorSize::MiB8, 4));
    let replica = random_replica(folder.path(), shape);
    let files = [0, 1, 2, 3, 5].map(|rows| {
        let work = tempdir().unwrap();
        build_trees(
            IO,
            &replica,
            Trees::new(shape, rows),
            work.path(),
            &mut |_| (),
        )
        .unwrap();
        fs::read(work.path().join(TREE)).unwrap()
    });
    assert_eq!(files.each_ref().map(|it| it.len() / 32), [585, 73, 9, 1, 1]);
    assert!(files.iter().all(|file| files[0].ends_with(file)));
}

#[test]
fn a_killed_build_continues_where_it_stopped() {
    let [folder, whole, work] = [(); 3].map(|()| tempdir().unwrap());
    let shape = shape(SectorSize::GiB32, 3);
    let (replica, trees) = (random_replica(folder.path(), shape), Trees::new(shape, 0));
    let root = build_trees(IO, &replica, trees, whole.path(), &mut |_| ()).unwrap();
    let tree_bytes = 32 * 512;
    let mut kill = |done| assert!(done < 5 * tree_bytes, "killed");
    let build = || build_trees(IO, &replica, trees, work.path(), &mut kill);
    assert!(catch_unwind(AssertUnwindSafe(build)).is_err());
    // The last write was torn after ten nodes. The finished part of the replica must not be read again.
    let torn = File::options()
        .write(true)
        .open(work.path().join(&trees.names()[4]));
    torn.unwrap().set_len(10 * 32 + 5).unwrap();
    let mut content = fs::read(&replica).unwrap();
    content[..4 * tree_bytes as usize + 10 * 8 * 32].fill(0xff);
    fs::write(&replica, content).unwrap();
    let resumed = build_trees(IO, &replica, trees, work.path(), &mut |_| ());
    assert_eq!(resumed.unwrap(), root);
    assert!(files_in(work.path()) == files_in(whole.path()));
}

#[test]
fn full_size_sectors_are_finished_after_a_kill() {
    full_size::finish_zero_sector(SectorSize::GiB32, 4, 9 << 20);
    full_size::finish_zero_sector(SectorSize::GiB64, 4, 1 << 20);
}

#[test]
fn damaged_files_are_replaced_and_kept() {
    for (name, at) in [(TREE, 3), ("p_aux", 3), ("p_aux", 40)] {
        let root = storage(&[REPLICA, CACHE]);
        let damaged = flip(&root.path().join(CACHE).join(name), at);
        let done = run(&with_copy(&[&root])).unwrap();
        assert_eq!(done.written, [name]);
        let kept = done.kept.unwrap();
        assert_eq!(fs::read(kept.join(name)).unwrap(), damaged);
        fs::remove_dir_all(kept).unwrap();
        assert_eq!(
            files_in(root.path()),
            files_in(storage(&[REPLICA, CACHE]).path())
        );
    }
}

#[test]
fn an_intact_sector_stays_untouched() {
    let root = storage(&[REPLICA, CACHE]);
    fs::remove_file(root.path().join(CACHE).join("t_aux")).unwrap();
    let before = files_in(root.path());
    assert!(run(&request(&[&root])).unwrap().written.is_empty());
    assert_eq!(files_in(root.path()), before);
    assert!(!root.path().join("poster-repair").exists());
}

#[test]
fn a_lost_cache_equals_the_sealed_one_and_has_the_replicas_owner() {
    let root = storage(&[REPLICA]);
    let (replica, cache) = (root.path().join(REPLICA), root.path().join(CACHE));
    // Only root can give a file away.
    let _ = std::os::unix::fs::chown(&replica, Some(1234), Some(5678));
    fs::set_permissions(&replica, Permissions::from_mode(0o440)).unwrap();
    assert_eq!(run(&request(&[&root])).err(), Some(Cause::NoPAux));
    assert_eq!(run(&with_copy(&[&root])).unwrap().kept, None);
    assert_original(root.path(), CACHE);
    // Temporary directories have names of one length.
    let t_aux = |bytes: &[u8], cache: &Path| {
        let text: String = bytes.iter().copied().map(char::from).collect();
        text.replace(cache.to_str().unwrap(), "CACHE")
    };
    assert_eq!(
        t_aux(&fs::read(cache.join("t_aux")).unwrap(), &cache),
        t_aux(&original(CACHE, "t_aux"), &SEALED.cache)
    );
    let owner = |path: &Path| fs::metadata(path).map(|it| (it.uid(), it.gid(), it.mode() & 0o777));
    let (uid, gid, _) = owner(&replica).unwrap();
    assert_eq!(owner(&cache).unwrap(), (uid, gid, 0o750));
    assert_eq!(owner(&cache.join(TREE)).unwrap(), (uid, gid, 0o640));
}

#[test]
fn a_copy_from_before_a_snap_upgrade_rebuilds_the_update_cache() {
    for entries in [&[UPDATE][..], &[UPDATE, REPLICA, CACHE]] {
        let root = storage(entries);
        let comm_r = SEALED.updated_comm_r;
        run(&Request {
            comm_r,
            ..with_copy(&[&root])
        })
        .unwrap();
        assert_original(root.path(), UPDATE_CACHE);
    }
}

#[test]
fn an_update_that_the_chain_does_not_have_is_ignored() {
    let root = storage(&[REPLICA, UPDATE, UPDATE_CACHE]);
    assert_eq!(
        run(&request(&[&root])).unwrap().cache,
        root.path().join(CACHE)
    );
    assert_original(root.path(), CACHE);
    assert_original(root.path(), UPDATE_CACHE);
}

#[test]
fn the_sealed_replica_cannot_stand_in_for_a_lost_update() {
    let root = storage(&[REPLICA, CACHE, UPDATE_CACHE]);
    let comm_r = SEALED.updated_comm_r;
    let outcome = run(&Request {
        comm_r,
        ..request(&[&root])
    });
    assert_eq!(outcome.err(), Some(Cause::NoReplica));
    // Only the node's copy is left of the update.
    fs::remove_dir_all(root.path().join(UPDATE_CACHE)).unwrap();
    let p_aux = PAux::parse(&original(UPDATE_CACHE, "p_aux"));
    let outcome = run(&Request {
        comm_r,
        p_aux,
        ..request(&[&root])
    });
    assert_eq!(outcome.err(), Some(Cause::Superseded));
}

#[test]
fn a_damaged_replica_changes_nothing() {
    let damages: [fn(&Path); 3] = [
        |replica| drop(flip(replica, 2000)),
        |replica| fs::write(replica, [0xff; 2048]).unwrap(),
        |replica| fs::write(replica, [0; 2047]).unwrap(),
    ];
    for damage in damages {
        let root = storage(&[REPLICA, CACHE]);
        damage(&root.path().join(REPLICA));
        let before = files_in(root.path());
        assert_eq!(run(&request(&[&root])).err(), Some(Cause::ReplicaDamaged));
        assert_eq!(files_in(root.path()), before);
    }
}

#[test]
fn a_damaged_comm_c_is_not_blamed_on_the_replica() {
    let root = storage(&[REPLICA, CACHE]);
    flip(&root.path().join(CACHE).join("p_aux"), 0);
    assert_eq!(run(&request(&[&root])).err(), Some(Cause::Mismatch));
}

#[test]
fn each_copy_is_repaired_where_its_cache_is() {
    let [bad, bare] = [&[REPLICA, CACHE][..], &[REPLICA]].map(storage);
    flip(&bad.path().join(REPLICA), 0);
    let outcomes = run_all(&request(&[&bad, &bare]));
    assert!(matches!(outcomes[..], [Err(Cause::ReplicaDamaged), Ok(_)]));
    assert_original(bare.path(), CACHE);

    let [replicas, caches] = [&[REPLICA], &[CACHE]].map(|entries| storage(entries));
    fs::remove_file(caches.path().join(CACHE).join(TREE)).unwrap();
    run(&request(&[&replicas, &caches])).unwrap();
    assert_original(caches.path(), CACHE);
    assert_eq!(files_in(replicas.path()).len(), 1);
}

#[test]
fn out_gets_a_whole_cache_and_storage_gets_nothing() {
    let (root, out) = (storage(&[REPLICA, CACHE]), tempdir().unwrap());
    flip(&root.path().join(CACHE).join(TREE), 0);
    let (before, out) = (files_in(root.path()), out.path().join("new/path"));
    let done = run(&Request {
        out: Some(out.clone()),
        ..request(&[&root])
    });
    assert_eq!(done.unwrap().written, ["t_aux", TREE, "p_aux"]);
    assert_original(&out, CACHE);
    assert_eq!((files_in(root.path()), files_in(&out).len()), (before, 3));
}

#[test]
fn the_discarded_rows_follow_the_sector_and_then_its_neighbors() {
    let rows = |root: &TempDir| run(&with_copy(&[root])).unwrap().rows_to_discard;
    let root = storage(&[REPLICA, CACHE]);
    fs::write(root.path().join(CACHE).join(TREE), [0; 9 * 32]).unwrap();
    assert_eq!(rows(&root), 0);
    fs::rename(
        root.path().join(CACHE),
        root.path().join("cache/s-t01000-8"),
    )
    .unwrap();
    assert_eq!(rows(&root), 0);
    let forced = run(&Request {
        rows_to_discard: Some(2),
        force: true,
        ..request(&[&root])
    });
    assert_eq!(forced.unwrap().rows_to_discard, 1);
    assert_original(root.path(), CACHE);
}

#[test]
fn another_layout_replaces_a_damaged_cache_and_a_healthy_one_only_by_force() {
    let root = storage(&[REPLICA, CACHE]);
    let with_rows = |rows, force| {
        let request = Request {
            rows_to_discard: Some(rows),
            force,
            ..request(&[&root])
        };
        run(&request).map(|repaired| repaired.rows_to_discard)
    };
    assert_eq!(with_rows(0, false), Err(Cause::OtherLayout));
    assert_original(root.path(), CACHE);
    assert_eq!(with_rows(1, false), Ok(1));
    assert_eq!(with_rows(0, true), Ok(0));
    assert_eq!(with_rows(1, false), Err(Cause::OtherLayout));
    // The first damage is below the root, and the second is in a file that has only its root.
    for rows in [1, 0] {
        flip(&root.path().join(CACHE).join(TREE), 0);
        assert_eq!(with_rows(rows, false), Ok(rows));
    }
}

#[test]
fn a_damaged_checkpoint_is_not_blamed_on_the_replica() {
    for garbage in [0, 0xff] {
        let root = storage(&[REPLICA]);
        let partial = root.path().join("poster-repair/partial-cache-s-t01000-7");
        fs::create_dir_all(&partial).unwrap();
        fs::write(partial.join(TREE), [garbage; 500]).unwrap();
        let lock = File::create(partial.join("lock")).unwrap();
        lock.lock().unwrap();
        assert_eq!(run(&with_copy(&[&root])).err(), Some(Cause::Busy));
        drop(lock);
        run(&with_copy(&[&root])).unwrap();
        assert_original(root.path(), CACHE);
    }
}

#[test]
fn a_cache_that_links_to_another_file_system_stays_a_link() {
    let (root, other) = (
        storage(&[REPLICA]),
        tempfile::tempdir_in("/dev/shm").unwrap(),
    );
    let target = other.path().join("cache");
    fs::create_dir(root.path().join("cache")).unwrap();
    symlink(&target, root.path().join(CACHE)).unwrap();
    assert_eq!(run(&with_copy(&[&root])).err(), Some(Cause::Io));
    fs::create_dir(&target).unwrap();
    fs::write(target.join(TREE), "damaged").unwrap();
    let kept = run(&with_copy(&[&root])).unwrap().kept.unwrap();
    assert_original(root.path(), CACHE);
    assert_eq!(files_in(&target).len(), 3);
    assert_eq!(fs::read(kept.join(TREE)).unwrap(), b"damaged");
}
