//! The checking threads and the short queue in front of them.

use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex};

use frames::limits::CHECK_QUEUE_PER_THREAD;

use crate::system::spawn_essential;

/// A bounded queue with its threads.
pub struct Workers<T>(SyncSender<T>);

impl<T: Send + 'static> Workers<T> {
    /// Starts the threads. They live as long as the process.
    pub fn spawn(threads: usize, check: fn(T)) -> Self {
        let (sender, receiver) = sync_channel(threads * CHECK_QUEUE_PER_THREAD);
        let receiver = Arc::new(Mutex::new(receiver));
        for _ in 0..threads {
            let receiver = Arc::clone(&receiver);
            spawn_essential(move || {
                while let Some(blob) = take(&receiver) {
                    check(blob);
                }
            });
        }
        Self(sender)
    }

    /// Queues a blob; waits while the queue is full.
    pub fn push(&self, blob: T) {
        self.0
            .send(blob)
            .expect("the threads live as long as their queue");
    }
}

fn take<T>(receiver: &Mutex<Receiver<T>>) -> Option<T> {
    receiver
        .lock()
        .expect("no thread panics while it waits for a blob")
        .recv()
        .ok()
}
