//! Finishes the repair of a full-size sector of zeros. Each row of its tree holds one value, so the work of a killed run can be written
//! without hashing.

use std::fs::{self, File};
use std::iter::successors;
use std::time::Duration;

use blstrs::Scalar;
use cache_repair::{Bounded, Event, PAux, Request, SectorId, Trees, repair};
use ff::{Field, PrimeField};
use frames::SectorSize;
use post_prover::hash_children;

/// The killed run lacked the last `missing_bytes` of the replica. Panics if a file is wrong.
pub fn finish_zero_sector(size: SectorSize, discarded: usize, missing_bytes: usize) {
    let (root, shape) = (tempfile::tempdir().unwrap(), size.shape());
    let rows = successors(Some(Scalar::ZERO), |&node| Some(hash_children(&[node; 8])));
    let rows: Vec<_> = rows.take(shape.base_levels + 2).collect();
    let row = |level: usize| {
        let width = 8usize.pow((shape.base_levels - level) as u32);
        rows[level].to_repr().repeat(width)
    };
    let sub_root = rows[shape.base_levels + 1];
    let comm_r_last = match shape.top {
        true => hash_children(&[sub_root; 2]).to_repr(),
        false => sub_root.to_repr(),
    };
    let comm_c = [3; 32];
    let p_aux = PAux {
        comm_c,
        comm_r_last,
    };

    let partial = root.path().join("poster-repair/partial-cache-s-t01000-7");
    fs::create_dir_all(&partial).unwrap();
    fs::create_dir(root.path().join("sealed")).unwrap();
    let replica = File::create(root.path().join("sealed/s-t01000-7")).unwrap();
    replica.set_len(size.bytes()).unwrap();
    let names = Trees::new(shape, discarded).names();
    for name in &names {
        let mut lowest = row(discarded + 1);
        if Some(name) == names.last() {
            lowest.truncate(lowest.len() - (missing_bytes >> (3 * (discarded + 1))));
        }
        fs::write(partial.join(name), lowest).unwrap();
    }

    let request = Request {
        storage: vec![root.path().into()],
        sector: SectorId {
            miner: 1000,
            number: 7,
        },
        size,
        comm_r: p_aux.comm_r().unwrap(),
        p_aux: Some(p_aux),
        out: None,
        rows_to_discard: Some(discarded),
        force: false,
        io: Bounded(Duration::from_secs(600)),
    };
    let mut last = 0;
    let mut watch = |event: Event<'_>| match event {
        Event::Progress(done) => assert!(std::mem::replace(&mut last, done) <= done, "restarted"),
        other => assert!(matches!(other, Event::Copy(_, Ok(_))), "{other:?}"),
    };
    repair(&request, &mut watch).unwrap();
    let cache = root.path().join("cache/s-t01000-7");
    let expected: Vec<u8> = (discarded + 1..=shape.base_levels).flat_map(row).collect();
    for name in names {
        assert!(fs::read(cache.join(name)).unwrap() == expected);
    }
    assert_eq!(fs::read(cache.join("p_aux")).unwrap(), p_aux.to_bytes());
}
