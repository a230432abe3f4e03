//! The storage paths and their problems, as `holdings` frames report them. They are the same for all miners.

use frames::limits::HEADER_BYTES_MAX;
use serde_json::{Value, json};

use super::storage::{Problem, ProblemKind, Storage};

/// A longer list of paths is omitted from a header, which leaves room for problems.
const HEADER_PATHS_BYTES_MAX: usize = 40 * 1024;

#[derive(Default)]
pub struct PathTable {
    paths: Value,
    problems: Vec<Problem>,
    /// Both as JSON.
    text: String,
    /// Changes with `text`.
    tag: String,
    /// The positions of the paths that are unavailable.
    pub unavailable: Vec<usize>,
}

impl PathTable {
    /// `ids` are in the order of the storage's roots. `problems` are those of the scans.
    pub fn new(
        storage: &Storage,
        ids: impl Iterator<Item = Option<String>>,
        mut problems: Vec<Problem>,
    ) -> Self {
        let describe = |(position, id): (usize, _)| {
            let path = storage.roots[position].display().to_string();
            let mut entry = json!({"path": path, "id": id});
            if let Some(speed) = storage.queues[position].speed() {
                entry["speed"] = json!(speed);
            }
            entry
        };
        let paths: Value = ids.enumerate().map(describe).collect();
        problems.extend(storage.read_problems());
        // One per path, the most severe.
        problems.sort_by(|a, b| (&a.path, a.kind).cmp(&(&b.path, b.kind)));
        problems.dedup_by(|a, b| a.path == b.path);
        let text = format!(r#"{{"paths":{paths},"problems":{}}}"#, json!(problems));
        let tag = blake2b_simd::blake2b(text.as_bytes()).to_hex()[..16].to_string();
        let position_of = |problem: &Problem| {
            storage
                .roots
                .iter()
                .position(|root| root.to_string_lossy() == problem.path)
        };
        let unavailable = problems
            .iter()
            .filter(|problem| problem.kind == ProblemKind::Unavailable)
            .filter_map(position_of)
            .collect();
        Self {
            paths,
            problems,
            text,
            tag,
            unavailable,
        }
    }

    /// Appends the table, unless the parent has it already.
    pub fn add_to_body(&self, known: &str, header: &mut Value, body: &mut Vec<u8>) {
        header["table"] = json!(self.tag);
        if known != self.tag {
            header["tableBytes"] = json!(self.text.len());
            body.extend(self.text.as_bytes());
        }
    }

    /// For a parent that does not ask for the table. It gets what fits.
    pub fn add_to_header(&self, with_paths: bool, header: &mut Value) {
        if with_paths && self.paths.to_string().len() <= HEADER_PATHS_BYTES_MAX {
            header["paths"] = self.paths.clone();
        }
        header["problems"] = json!([]);
        // A path whose problem is left out counts as healthy, so the problems take all the room that is left.
        let mut bytes = header.to_string().len();
        let fits = |problem: &Value| {
            bytes += problem.to_string().len() + 1;
            bytes <= HEADER_BYTES_MAX
        };
        let problems = self.problems.iter().map(|problem| json!(problem));
        header["problems"] = problems.take_while(fits).collect();
    }
}
