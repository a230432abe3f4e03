//! A fast Groth16 setup for the PoSt circuits. **Its secrets are public, so anyone can forge proofs under its keys.**
//!
//! The output equals that of bellperson's `generate_parameters` for the same secrets. bellperson holds the whole circuit and all
//! points in memory. A PoSt circuit repeats one block per sector, so this crate records that block once and then computes and writes
//! the points block by block.

mod a_query;
mod lagrange;
mod matrices;
mod secrets;

use std::fs::File;
use std::io;
use std::iter::successors;
use std::os::unix::fs::FileExt;
use std::sync::Mutex;

use blstrs::Scalar;
use ff::Field;
use post_prover::{Circuit, FixedBase, G1, G2, SetupPoint};
use rayon::prelude::*;

use a_query::AQuery;
use lagrange::Lagrange;
use matrices::{Column, Matrices};
pub use secrets::Secrets;
use secrets::{TAU_ORDER, inverse};

/// Point sizes of the queries h, l, a, b_g1 and b_g2, in file order.
const POINT_BYTES: [usize; 5] = [96, 96, 96, 96, 192];
/// An upper bound for a thread's scalars, points and encoded points, per variable of a block.
const THREAD_BYTES_PER_VARIABLE: usize = 1200;

/// The length of a circuit's `.params` file.
pub fn file_bytes(circuit: &Circuit) -> u64 {
    query_offsets(circuit)[5]
}

/// The approximate peak memory of [`Setup::write_parameters`].
pub fn memory_bytes(circuit: &Circuit, threads: usize) -> u64 {
    let (g1, g2) = multiplications(circuit);
    let tables = FixedBase::<G1>::table_bytes(g1) + FixedBase::<G2>::table_bytes(g2);
    let working = threads.min(circuit.blocks) * circuit.block_aux() * THREAD_BYTES_PER_VARIABLE;
    (tables + working) as u64
}

/// A circuit with its secrets.
pub struct Setup {
    circuit: Circuit,
    secrets: Secrets,
    matrices: Matrices,
    lagrange: Lagrange,
    /// The polynomials A, B and C of each public input at tau. The constant one comes first.
    inputs: Vec<[Scalar; 3]>,
}

impl Setup {
    /// Records the circuit and evaluates its public inputs. This takes seconds for a 32 GiB partition.
    pub fn new(circuit: Circuit, seed: u64) -> Self {
        let secrets = Secrets::from_seed(seed);
        let matrices = Matrices::record(&circuit);
        let lagrange = Lagrange::new(secrets.tau, circuit.log_domain());
        Self {
            inputs: evaluate_inputs(&matrices, &lagrange, circuit.blocks),
            circuit,
            secrets,
            matrices,
            lagrange,
        }
    }

    /// The contents of the `.vk` file.
    pub fn verifying_key(&self) -> io::Result<Vec<u8>> {
        let Secrets {
            alpha,
            beta,
            gamma,
            delta,
            ..
        } = self.secrets;
        let ic = self.combine(&self.inputs, gamma);
        let parts = [
            encode::<G1>(&[alpha, beta]),
            encode::<G2>(&[beta, gamma]),
            encode::<G1>(&[delta]),
            encode::<G2>(&[delta]),
            encode_count(ic.len())?.to_vec(),
            G1::encode(&FixedBase::new(ic.len())?.multiply(&ic)),
        ];
        Ok(parts.concat())
    }

    /// Writes the `.params` file. `progress` receives the number of finished blocks, in ascending order.
    pub fn write_parameters(
        &self,
        file: &File,
        progress: &(dyn Fn(usize) + Sync),
    ) -> io::Result<()> {
        let (g1, g2) = multiplications(&self.circuit);
        let (g1, g2) = (FixedBase::<G1>::new(g1)?, FixedBase::<G2>::new(g2)?);
        let offsets = query_offsets(&self.circuit);
        let starts = self.write_headers(file, &g1)?;
        let a_query = AQuery::new(&self.matrices);
        let blocks = self.circuit.blocks;
        let finished = Mutex::new(0);
        (0..blocks).par_bridge().try_for_each(|block| {
            for (query, bytes) in (1..).zip(self.block_queries(block, &a_query, &g1, &g2)) {
                let offset = |block: usize| starts[query] + block as u64 * bytes.len() as u64;
                assert_eq!(
                    offset(blocks),
                    offsets[query + 1],
                    "the blocks must fill the query"
                );
                file.write_all_at(&bytes, offset(block))?;
            }
            let mut finished = finished.lock().expect("no thread panicked");
            *finished += 1;
            progress(*finished);
            io::Result::Ok(())
        })?;
        let period = G1::encode(&g1.multiply(&self.h_period()));
        for offset in (starts[0]..offsets[1]).step_by(period.len()) {
            let length = (offsets[1] - offset).min(period.len() as u64);
            file.write_all_at(&period[..length as usize], offset)?;
        }
        Ok(())
    }

    /// Writes the verifying key, then each query's count and public input points. Returns the offset where each query continues.
    fn write_headers(&self, file: &File, g1: &FixedBase<G1>) -> io::Result<[u64; 6]> {
        file.write_all_at(&self.verifying_key()?, 0)?;
        let a = G1::encode(&g1.multiply(&non_zero(&self.inputs, 0)));
        let b = non_zero(&self.inputs, 1);
        let points = [
            Vec::new(),
            Vec::new(),
            a,
            encode::<G1>(&b),
            encode::<G2>(&b),
        ];
        let mut offsets = query_offsets(&self.circuit);
        for (query, count) in self.circuit.parameter_counts().into_iter().enumerate() {
            let header = [&encode_count(count)?[..], &points[query]].concat();
            file.write_all_at(&header, offsets[query])?;
            offsets[query] += header.len() as u64;
        }
        Ok(offsets)
    }

    /// One block's encoded points of l, a, b_g1 and b_g2.
    fn block_queries(
        &self,
        block: usize,
        a_query: &AQuery,
        g1: &FixedBase<G1>,
        g2: &FixedBase<G2>,
    ) -> [Vec<u8>; 4] {
        let Matrices { aux, rows, .. } = &self.matrices;
        let basis = self.lagrange.range(block * rows, *rows);
        let values: Vec<_> = aux
            .iter()
            .map(|columns| evaluate(columns, |row| basis[row]))
            .collect();
        let b = non_zero(&values, 1);
        let (b_g1, b_g2) = (g1.multiply(&b), g2.multiply(&b));
        // The widest tables are too large for tests, so every block checks both tables against blst.
        let sample = block % b.len();
        assert_eq!(b_g1[sample], G1::from_scalar(&b[sample]));
        assert_eq!(b_g2[sample], G2::from_scalar(&b[sample]));
        [
            G1::encode(&g1.multiply(&self.combine(&values, self.secrets.delta))),
            G1::encode(&a_query.points(&values, &b_g1, g1)),
            G1::encode(&b_g1),
            G2::encode(&b_g2),
        ]
    }

    /// One period of the h query: tau^i (tau^n - 1) / delta.
    fn h_period(&self) -> Vec<Scalar> {
        let first = self.lagrange.vanishing * inverse(self.secrets.delta);
        successors(Some(first), |power| Some(power * self.secrets.tau))
            .take(TAU_ORDER)
            .collect()
    }

    /// (beta A + alpha B + C) / divisor for each variable.
    fn combine(&self, values: &[[Scalar; 3]], divisor: Scalar) -> Vec<Scalar> {
        let Secrets { alpha, beta, .. } = self.secrets;
        let factor = inverse(divisor);
        values
            .iter()
            .map(|[a, b, c]| (beta * a + alpha * b + c) * factor)
            .collect()
    }
}

fn evaluate_inputs(matrices: &Matrices, lagrange: &Lagrange, blocks: usize) -> Vec<[Scalar; 3]> {
    let Matrices { inputs, rows, .. } = matrices;
    // All blocks share the constant one, so each of its rows counts once per block.
    let mut used = vec![false; *rows];
    for (row, _) in inputs[0].iter().flatten() {
        used[*row] = true;
    }
    let sum = |row| lagrange.sum(row, *rows, blocks);
    let sums: Vec<_> = (0..*rows)
        .into_par_iter()
        .map(|row| if used[row] { sum(row) } else { Scalar::ZERO })
        .collect();
    let mut values = vec![evaluate(&inputs[0], |row| sums[row])];
    for block in 0..blocks {
        let basis = |row| lagrange.at(block * rows + row);
        values.extend(inputs[1..].iter().map(|columns| evaluate(columns, basis)));
    }
    // bellperson appends the constraint `input * 0 = 0` for each input.
    let appended = lagrange.range(blocks * rows, values.len());
    for ([a, _, _], basis) in values.iter_mut().zip(appended) {
        *a += basis;
    }
    values
}

/// A variable's polynomials A, B and C at tau, given the Lagrange basis at tau.
fn evaluate(columns: &[Column; 3], basis: impl Fn(usize) -> Scalar) -> [Scalar; 3] {
    columns.each_ref().map(|column| {
        let mut sum = Scalar::ZERO;
        for (row, coefficient) in column {
            let mut term = basis(*row);
            term *= coefficient;
            sum += &term;
        }
        sum
    })
}

/// The A and B queries omit variables that do not occur in their matrix.
fn non_zero(values: &[[Scalar; 3]], matrix: usize) -> Vec<Scalar> {
    values
        .iter()
        .map(|value| value[matrix])
        .filter(|value| !value.is_zero_vartime())
        .collect()
}

/// Roughly how many scalar multiplications the setup needs in G1 and G2.
fn multiplications(circuit: &Circuit) -> (usize, usize) {
    let [_, l, a, b_g1, b_g2] = circuit.parameter_counts();
    (l + a / 3 + b_g1, b_g2)
}

/// The file offset of each query's count, followed by the file length.
fn query_offsets(circuit: &Circuit) -> [u64; 6] {
    let mut offsets = [3 * 96 + 3 * 192 + 4 + 96 * circuit.inputs() as u64; 6];
    for (query, count) in circuit.parameter_counts().into_iter().enumerate() {
        offsets[query + 1] = offsets[query] + 4 + count as u64 * POINT_BYTES[query] as u64;
    }
    offsets
}

fn encode<P: SetupPoint>(scalars: &[Scalar]) -> Vec<u8> {
    P::encode(&scalars.iter().map(P::from_scalar).collect::<Vec<_>>())
}

fn encode_count(count: usize) -> io::Result<[u8; 4]> {
    Ok(u32::try_from(count)
        .map_err(io::Error::other)?
        .to_be_bytes())
}
