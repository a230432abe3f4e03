//! Compares our MSMs with those of blst and gnark-crypto. They take turns on the same random terms, each with all cores.
//!
//! `npm run bench -- msm [--g1 LOG_TERMS] [--g2 LOG_TERMS] [--repetitions N] [--json]`. Ratios are relative to the faster peer.

mod stopwatch;

use std::process::Command;

use blst::{blst_p1, blst_p2, p1_affines, p2_affines};
use blstrs::{G1Projective, G2Projective, Scalar};
use ff::Field;
use group::Group;
use post_prover::{Affine, G1, G2, Signed, msm_g1, msm_g2};
use rand::SeedableRng;
use rand_chacha::ChaCha20Rng;
use serde_json::json;
use stopwatch::{Stopwatch, cores, median};

const NAMES: [&str; 3] = ["own", "blst", "gnark"];

struct Options {
    /// The program in test/long/bench/gnark.
    gnark: String,
    repetitions: usize,
    json: bool,
}

fn main() {
    let mut arguments = std::env::args().skip(1);
    let gnark = arguments.next().expect("the path of the gnark program");
    let mut options = Options {
        gnark,
        repetitions: 5,
        json: false,
    };
    let (mut g1, mut g2) = (18, 16);
    while let Some(argument) = arguments.next() {
        let mut number = || {
            arguments
                .next()
                .and_then(|text| text.parse().ok())
                .expect("the option needs a number")
        };
        match argument.as_str() {
            "--g1" => g1 = number(),
            "--g2" => g2 = number(),
            "--repetitions" => options.repetitions = number(),
            "--json" => options.json = true,
            other => panic!("unknown option {other}"),
        }
    }
    let bases = p1_affines::from(&points::<G1Projective, blst_p1>(g1));
    let own: Vec<G1> = bases.as_slice().iter().map(|&point| point.into()).collect();
    compare(
        "G1",
        &own,
        msm_g1,
        |scalars| bases.mult(scalars, 255),
        &options,
    );
    let bases = p2_affines::from(&points::<G2Projective, blst_p2>(g2));
    let own: Vec<G2> = bases.as_slice().iter().map(|&point| point.into()).collect();
    compare(
        "G2",
        &own,
        msm_g2,
        |scalars| bases.mult(scalars, 255),
        &options,
    );
}

/// Each point is twice the previous one.
fn points<G: Group + AsRef<P>, P: Copy>(log: usize) -> Vec<P> {
    let all = std::iter::successors(Some(G::generator()), |point| Some(point.double()));
    all.take(1 << log).map(|point| *point.as_ref()).collect()
}

/// All three libraries store points and scalars as the same Montgomery words.
fn bytes<T: Copy>(values: &[T]) -> &[u8] {
    // SAFETY: the callers' types are arrays of words.
    unsafe { std::slice::from_raw_parts(values.as_ptr().cast(), size_of_val(values)) }
}

fn compare<P: Affine>(
    group: &str,
    points: &[P],
    own: fn(Vec<P>, &[Signed]) -> P::Sum,
    blst: impl Fn(&[u8]) -> P::Sum,
    options: &Options,
) {
    let mut rng = ChaCha20Rng::seed_from_u64(1);
    let scalars: Vec<_> = points.iter().map(|_| Scalar::random(&mut rng)).collect();
    let exponents: Vec<u8> = scalars.iter().flat_map(Scalar::to_bytes_le).collect();
    let input = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&input, [bytes(points), bytes(&scalars)].concat()).unwrap();
    let timed = |msm: &dyn Fn() -> P::Sum| {
        let watch = Stopwatch::start();
        let sum = msm();
        let cost = watch.stop();
        (
            [cost.wall_ms, cost.cpu_ms],
            frames::to_hex(bytes(&[P::to_affine(&sum).unwrap()])),
        )
    };
    let round = |_| {
        let own = timed(&|| {
            own(
                points.to_vec(),
                &scalars.iter().map(Signed::from).collect::<Vec<_>>(),
            )
        });
        let blst = timed(&|| blst(&exponents));
        let output = Command::new(&options.gnark)
            .arg(group)
            .arg(input.path())
            .output()
            .unwrap();
        let gnark: ([f64; 2], String) = serde_json::from_slice(&output.stdout).unwrap();
        assert!(own.1 == blst.1 && own.1 == gnark.1, "the sums differ");
        [own.0, blst.0, gnark.0]
    };
    let rounds: Vec<_> = (0..options.repetitions.max(1)).map(round).collect();
    let [wall, cpu] = [0, 1].map(|clock| {
        [0, 1, 2].map(|who| median(rounds.iter().map(|round| round[who][clock]).collect()))
    });
    let [ratio_wall, ratio_cpu] =
        [wall, cpu].map(|[own, blst, gnark]| (1000.0 * own / blst.min(gnark)).round() / 1000.0);
    let mut report = json!({
        "group": group, "terms": points.len(), "threads": cores(), "repetitions": rounds.len(),
        "ratioWall": ratio_wall, "ratioCpu": ratio_cpu, "target": 0.65,
    });
    let mut text = format!(
        "{group}, {} terms: {ratio_wall} of the faster peer's wall time, {ratio_cpu} of its CPU time",
        points.len()
    );
    for ((name, wall), cpu) in NAMES.into_iter().zip(wall).zip(cpu) {
        report[name] = json!({"wallMs": wall.round(), "cpuMs": cpu.round()});
        text += &format!("\n  {name:5} {wall:7.0} ms wall {cpu:7.0} ms CPU");
    }
    println!(
        "{}",
        if options.json {
            report.to_string()
        } else {
            text
        }
    );
}
