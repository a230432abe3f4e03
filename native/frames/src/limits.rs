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

/// Timeout for a metadata lookup. A storage path that exceeds it is skipped until it responds.
pub const LOOK_PATIENCE: Duration = Duration::from_secs(5);

/// Timeout for reading a sector's challenges. The 66 challenges of a WinningPoSt take about 10 s on a busy disk.
pub const READ_PATIENCE: Duration = Duration::from_secs(15);

/// How many timeouts a read may outlast while other reads of the same path succeed. A slow disk serves threads in turn.
/// A hung sector blocks one thread for this many timeouts.
pub const PATIENCE_TURNS_MAX: u32 = 6;

/// Timeout per entry when listing a storage path. A busy network mount can take most of a minute to return the first of
/// 100,000 entries. Only the scan waits for it.
pub const LIST_PATIENCE: Duration = Duration::from_secs(60);

/// Concurrent sector reads per storage path, also capped at half the threads. More reads would slow a single disk until
/// all of them time out, and would take threads from other disks.
pub const FOLDER_READS_MAX: usize = 8;

/// Each read faster than this raises the path's concurrency by one, until a read is slower. This keeps a multi-disk
/// mount busy. A single hard disk takes 0.4 s for one sector, and 3 s each for eight at once.
pub const QUICK_READ: Duration = Duration::from_secs(1);

/// Hung reads after which the whole storage path is skipped. Each blocks four threads, but a few bad sectors should not
/// disable a disk.
pub const STUCK_READS_MAX: usize = 32;

/// Largest signed payload: the chain's maximum message size.
pub const SIGNED_BYTES_MAX: usize = 64 << 10;

/// Bytes of a proof in `verify-post`. A partition has 192; longer ones exist on chain and are answered with `ok: false`.
pub const PROOF_BYTES_MAX: usize = 4096;

/// Largest verifying key. The published 32 GiB WindowPoSt key has 2.5 MB, and other circuits' keys have up to 14 MB.
pub const VERIFYING_KEY_BYTES_MAX: u64 = 64 << 20;
