//! The verifier's keys. A submitter depends on them, so they stay usable while the parameter folder's mount hangs.

use std::collections::BTreeMap;
use std::sync::mpsc::channel;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use frames::ProofType;
use proofs_core::VerifyingKey;
use serde_json::Value;

use crate::job_error::{Code, JobError};
use crate::key_folder::{KeyFolder, proof_types};

/// How long the verifier waits for the folder if it has an earlier answer.
const PATIENCE: Duration = Duration::from_secs(2);

/// The accepted keys, and the names of the refused ones.
pub type Listing = (Vec<Value>, Vec<String>);

pub struct Keys {
    /// Shared with the thread that reads it, for as long as that read takes.
    folder: Arc<Mutex<KeyFolder>>,
    loaded: BTreeMap<u64, Arc<VerifyingKey>>,
    listing: Listing,
}

impl Keys {
    /// Loads all accepted keys. A refused key is in the listing, and is reported again when a job needs it.
    pub fn load(mut folder: KeyFolder, listing: Listing) -> Self {
        let loaded = proof_types()
            .filter_map(|proof_type| Some((proof_type.number(), folder.key(proof_type).ok()?)))
            .collect();
        Self {
            folder: Arc::new(Mutex::new(folder)),
            loaded,
            listing,
        }
    }

    pub fn get(&mut self, proof_type: ProofType) -> Result<Arc<VerifyingKey>, JobError> {
        let known = self.loaded.get(&proof_type.number()).cloned();
        let key = self.read(known, move |folder| folder.key(proof_type))?;
        self.loaded.insert(proof_type.number(), Arc::clone(&key));
        Ok(key)
    }

    pub fn list(&mut self) -> Result<Listing, JobError> {
        self.listing = self.read(Some(self.listing.clone()), |folder| folder.list())?;
        Ok(self.listing.clone())
    }

    /// Reads the folder on another thread. Returns `earlier` if that is slow, or if another read has not ended.
    fn read<T: Send + 'static>(
        &self,
        earlier: Option<T>,
        read: impl FnOnce(&mut KeyFolder) -> Result<T, JobError> + Send + 'static,
    ) -> Result<T, JobError> {
        let unanswered = || JobError::new(Code::NoKey, "the parameter folder does not respond");
        if Arc::strong_count(&self.folder) > 1 {
            return earlier.ok_or_else(unanswered);
        }
        let folder = Arc::clone(&self.folder);
        let (sender, answer) = channel();
        thread::spawn(move || {
            let result = read(&mut folder.lock().unwrap_or_else(PoisonError::into_inner));
            drop(folder);
            // The verifier may have stopped waiting.
            let _ = sender.send(result);
        });
        match earlier {
            Some(earlier) => answer.recv_timeout(PATIENCE).unwrap_or(Ok(earlier)),
            None => answer.recv().unwrap_or_else(|_| Err(unanswered())),
        }
    }
}
