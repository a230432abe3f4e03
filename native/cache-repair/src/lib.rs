//! Rebuilds a sector's cache directory from its replica. This is the only code of poster-node that writes to storage.
//!
//! The trees are built in a work directory, compared with the chain's CommR, and only then moved into place. Replicas are opened
//! read-only. Every file operation has a time limit.

mod bounded;
mod error;
mod install;
mod layout;
mod locate;
mod p_aux;
mod priority;
mod repair;
mod t_aux;
mod trees;

pub use bounded::Bounded;
pub use error::{Cause, RepairError};
pub use layout::{SectorId, Trees};
pub use locate::{find_p_aux, list_replicas};
pub use p_aux::PAux;
pub use priority::lower_priority;
pub use repair::{Event, Repaired, Request, repair};
pub use trees::build_trees;
