//! The worker's limits, each with its reason.

use std::time::Duration;

/// Largest frame, bytes after the length prefix. One partition of 32 GiB vanilla proofs is 58.7 MB.
pub const FRAME_BYTES_MAX: usize = 64 << 20;

/// Largest JSON header. A `prove` request lists up to 2,349 slot indexes, about 12 KB.
pub const HEADER_BYTES_MAX: usize = 64 << 10;

/// Largest integer in a header or a sector list: JavaScript's `Number.MAX_SAFE_INTEGER`.
pub const INTEGER_MAX: u64 = (1 << 53) - 1;

/// Sectors in one `open` request: the largest partition of any size.
pub const OPEN_SECTORS_MAX: usize = 2349;

/// Concurrent jobs in the `vanilla` and `check` modes. Each holds a list of up to 94 KB or an open file.
pub const OPEN_JOBS_MAX: usize = 256;

/// Queued vanilla proofs per thread in `check` mode. The worker stops reading stdin while the queue is full.
pub const CHECK_QUEUE_PER_THREAD: usize = 2;

/// Queued jobs in `prove` mode. Proofs take minutes, so scheduling is left to the node.
pub const PROVE_QUEUE_MAX: usize = 4;

/// A paused prover resumes by itself after this time. The node normally resumes it within 30 s.
pub const PAUSE_MAX: Duration = Duration::from_secs(60);

/// Queued verifications, which take milliseconds each. The worker stops reading stdin while the queue is full.
pub const VERIFY_QUEUE_MAX: usize = 64;

/// Pairs of replica and cache that are tried for one sector. More copies of one sector are a misconfiguration.
pub const CANDIDATES_MAX: usize = 16;

/// Timeout for a scan's lookups outside its storage path, and for the inspection of each path at start.
pub const LOOK_PATIENCE: Duration = Duration::from_secs(5);

/// Timeout per entry when listing a storage path. A busy network mount can take most of a minute to return the first of
/// 100,000 entries. Only the scan waits for it.
pub const LIST_PATIENCE: Duration = Duration::from_secs(60);

/// A sector is answered as `unavailable` after this long without progress. A disk needs up to 20 s to spin up.
pub const READ_PATIENCE: Duration = Duration::from_secs(30);

/// All waiting sectors are answered as `unavailable` after this long without any answer. The node restarts a worker that is silent for 120 s.
pub const ANSWER_PATIENCE: Duration = Duration::from_secs(90);

/// A slower sector or a call that is stuck for longer is reported as a problem of its path, and other copies are tried.
pub const SLOW_SECTOR: Duration = Duration::from_secs(15);

/// A file system call that takes longer may be stuck. It then stops counting towards the I/O depth.
pub const STALL: Duration = Duration::from_secs(2);

/// The next copy of a sector is started after this long, if the read is for a WinningPoSt or its path has a stuck call.
pub const HEDGE_DELAY: Duration = Duration::from_millis(500);

/// Stalled sectors after which a storage path gets no more. A few bad sectors should not disable a disk.
pub const STUCK_READS_MAX: usize = 32;

/// Proofs that arrived after their answer and wait for the next request, 13 MB in all.
pub const LATE_PROOFS_MAX: usize = 512;

/// Sectors in progress, not counting stalled ones. Each storage path may always have two.
pub const SECTORS_AT_ONCE: usize = 64;

/// The bytes that one sector may have in flight. All reads of a usual 32 GiB sector fit. A WinningPoSt gets eight times as much.
pub const SECTOR_BYTES_MAX: usize = 1 << 20;

/// Two reads of one file are merged across a gap of this size. A hard disk transfers it in a tenth of the time of a seek.
pub const READ_GAP_BYTES_MAX: u64 = 128 << 10;

/// The longest merged read.
pub const READ_BYTES_MAX: u64 = 256 << 10;

/// The initial and lowest number of concurrent calls per storage path. It lets a single disk reorder its seeks.
pub const DEPTH_MIN: usize = 4;

/// The highest I/O depth per storage path. At 20 ms per read it delivers a partition in 15 s.
pub const DEPTH_MAX: usize = 128;

/// Concurrent WinningPoSt calls per storage path, regardless of its depth.
pub const URGENT_DEPTH: usize = 64;

/// I/O threads per storage path, including stuck ones. A WinningPoSt may add [`URGENT_DEPTH`].
pub const PATH_THREADS_MAX: usize = DEPTH_MAX + 2 * STUCK_READS_MAX;

/// I/O threads of all paths, about 20 KB each. Beyond it, a path gets only [`PATH_THREADS_MIN`].
pub const IO_THREADS_MAX: usize = 1024;

/// The I/O threads that a storage path can have however many are stuck on other paths.
pub const PATH_THREADS_MIN: usize = 16;

/// Largest signed payload: the chain's maximum message size.
pub const SIGNED_BYTES_MAX: usize = 64 << 10;

/// Bytes of a proof in `verify-post`. A partition has 192; longer ones exist on chain and are answered with `ok: false`.
pub const PROOF_BYTES_MAX: usize = 4096;

/// Largest verifying key. The published 32 GiB WindowPoSt key has 2.5 MB, and other circuits' keys have up to 14 MB.
pub const VERIFYING_KEY_BYTES_MAX: u64 = 64 << 20;
