//! Copies the points of the parameter file to the card, one part ahead of the MSMs.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::SyncSender;

use super::{Address, Card};
use crate::ProveError;
use crate::buffer::bytes_mut;
use crate::chunks::Chunk;
use crate::device::Proving;
use crate::read_ahead::{for_each_piece, readers};

/// Size of one read. It stays in the CPU's cache until it is uploaded.
const PIECE_BYTES: usize = 2 << 20;

/// The points of one part, on the card.
pub(super) struct Arrival {
    pub(super) points: Address,
    /// Points that the host keeps are decoded already.
    pub(super) is_decoded: bool,
}

pub(super) struct PointFeed<'a> {
    pub(super) card: &'a dyn Card,
    pub(super) proving: &'a Proving<'a>,
    /// Takes each part in turn.
    pub(super) places: [Address; 2],
    pub(super) part_bytes_max: usize,
    /// The proof has ended, and wants no further points.
    pub(super) has_ended: &'a AtomicBool,
}

impl PointFeed<'_> {
    /// Sends every part of the chunks, or ends with an error. The channel must have no buffer: the receiver asks for a part only when
    /// it has finished the previous one, whose place is then free.
    pub(super) fn run(
        &self,
        chunks: &[&Chunk],
        arrivals: &SyncSender<Result<Arrival, ProveError>>,
    ) {
        let mut places = self.places.into_iter().cycle();
        for chunk in chunks {
            for (part, place) in chunk.parts(self.part_bytes_max).zip(&mut places) {
                let arrival = self.copy(chunk, &part, place);
                let has_failed = arrival.is_err();
                if arrivals.send(arrival).is_err() || has_failed {
                    return;
                }
            }
            self.proving.parameters.pin(self.proving.file, chunk);
        }
    }

    fn copy(&self, chunk: &Chunk, part: &Chunk, to: Address) -> Result<Arrival, ProveError> {
        let Proving {
            parameters,
            file,
            progress,
            ..
        } = self.proving;
        let decoded = parameters.keeps_points().then(|| self.proving.load(chunk));
        let decoded = decoded.transpose()?;
        let skipped_bytes = (part.points.start - chunk.points.start) * part.query.point_bytes();
        let fill = |piece: &mut [u8], start: usize| match (&decoded, file) {
            (Some(points), _) => {
                piece.copy_from_slice(&points.view::<u8>()[skipped_bytes + start..][..piece.len()]);
                Ok(())
            }
            (None, Some(file)) => file.read_encoded(part.query, &part.points, start, piece),
            (None, None) => unreachable!("the file is open while a chunk needs it"),
        };
        for_each_piece(readers(), (0..part.bytes()).step_by(PIECE_BYTES), |start| {
            if self.has_ended.load(Relaxed) {
                return Ok(());
            }
            self.card.stage(&mut |staging| {
                let piece = &mut bytes_mut(staging)[..PIECE_BYTES.min(part.bytes() - start)];
                fill(piece, start)?;
                progress.advance(0);
                let uploaded = self.card.upload(to.at::<u8>(start), piece);
                uploaded.map_err(ProveError::Device)
            })
        })?;
        Ok(Arrival {
            points: to,
            is_decoded: decoded.is_some(),
        })
    }
}
