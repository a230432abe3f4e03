//! Shares the work of an MSM among threads.
//!
//! Each round of the MSM must add every piece of the terms to its buckets. Two threads cannot use the same buckets, and each further
//! set of buckets costs memory and a reduction. So a round has a fixed number of sets, and the threads take turns with them.
//!
//! For example, 32 threads work on 12 rounds with three sets each. If they stayed in their rounds, the four rounds with only two
//! threads would take half as long again as the others. Instead, a thread returns its set after each turn, and moves to the round
//! that has the most work left. Turns get shorter towards the end, so that all threads finish together.
//!
//! Two threads need no such care at first. Each takes a whole round while plenty of rounds are left, so that the MSM can free that
//! round's buckets before it allocates the next ones.

use std::ops::Range;

/// A turn is a thread's share of the remaining work, divided by this number. So a slow thread holds up no round for long.
const TURNS_PER_SHARE: usize = 16;
/// Each turn starts with buckets that are not in the thread's cache. This many terms make that cost negligible, so a turn has fewer
/// only at the end, when they would exceed half of a thread's share.
const TURN_TERMS: usize = 1 << 17;

/// Some pieces that one thread adds to one set of a round.
pub(crate) struct Turn {
    pub(crate) round: usize,
    pub(crate) pieces: Range<usize>,
}

struct Round {
    /// The pieces that no turn has taken.
    left: Range<usize>,
    /// The sets of buckets that no thread is using.
    free_sets: usize,
}

/// The work that is left of one part of an MSM.
pub(crate) struct Schedule {
    rounds: Vec<Round>,
    piece_terms: usize,
    threads: usize,
}

/// An MSM has at least nine sets for every eight threads, so that a thread finds a free one in another round.
pub(crate) fn sets_per_round(rounds: usize, threads: usize) -> usize {
    (threads * 9).div_ceil(rounds * 8)
}

impl Schedule {
    pub(crate) fn new(rounds: usize, pieces: usize, piece_terms: usize, threads: usize) -> Self {
        let round = |_| Round {
            left: 0..pieces,
            free_sets: sets_per_round(rounds, threads),
        };
        Self {
            rounds: (0..rounds).map(round).collect(),
            piece_terms,
            threads,
        }
    }

    /// Ends a thread's turn and gives it the next. `None` means that the threads which still have a turn will do the rest.
    pub(crate) fn next(&mut self, finished: Option<Turn>) -> Option<Turn> {
        let previous = finished.map(|turn| turn.round);
        if let Some(round) = previous {
            self.rounds[round].free_sets += 1;
        }
        let total: usize = self.rounds.iter().map(|round| round.left.len()).sum();
        let (index, round) = self
            .rounds
            .iter_mut()
            .enumerate()
            .filter(|(_, round)| round.free_sets > 0 && !round.left.is_empty())
            // A slow thread's own round soon has the most work left. The thread must leave it, so that faster ones can catch up.
            .max_by_key(|(index, round)| (Some(*index) != previous, round.left.len()))?;
        let share = total.div_ceil(self.threads);
        let least = TURN_TERMS.div_ceil(self.piece_terms).min(share.div_ceil(2));
        let count = match round.left.len() <= share / 2 {
            true => round.left.len(),
            false => least.max(share / TURNS_PER_SHARE),
        };
        let pieces = round.left.start..round.left.end.min(round.left.start + count);
        round.left.start = pieces.end;
        round.free_sets -= 1;
        Some(Turn {
            round: index,
            pieces,
        })
    }
}

#[cfg(test)]
mod tests {
    use rand::{Rng, SeedableRng};

    use super::*;

    /// A chunk of a full partition.
    const PIECES: usize = 600;
    const PIECE_TERMS: usize = 1 << 14;

    /// Plays a schedule in which thread i needs about `piece_times[i]` per piece. Returns its time, relative to a perfect split.
    fn relative_time(rounds: usize, piece_times: &[usize]) -> f64 {
        let threads = piece_times.len();
        let mut schedule = Schedule::new(rounds, PIECES, PIECE_TERMS, threads);
        let mut running: Vec<(usize, usize, Option<Turn>)> =
            piece_times.iter().map(|&time| (0, time, None)).collect();
        let mut added = vec![0; rounds];
        let mut now = 0;
        let mut random = rand_chacha::ChaCha8Rng::seed_from_u64(1);
        while let Some(first) = (0..running.len()).min_by_key(|&index| running[index].0) {
            let (end, piece_time, finished) = running.swap_remove(first);
            now = end;
            let Some(turn) = schedule.next(finished) else {
                continue;
            };
            let others = running.iter().flat_map(|(_, _, turn)| turn);
            let sets_in_use = others.filter(|other| other.round == turn.round).count();
            assert!(sets_in_use < sets_per_round(rounds, threads));
            assert_eq!(turn.pieces.start, added[turn.round]);
            added[turn.round] = turn.pieces.end;
            let time = (piece_time + random.gen_range(0..=10) - 5) * turn.pieces.len();
            running.push((now + time, piece_time, Some(turn)));
        }
        assert_eq!(added, vec![PIECES; rounds]);
        let pieces_per_time: f64 = piece_times.iter().map(|&time| 1.0 / time as f64).sum();
        now as f64 * pieces_per_time / (rounds * PIECES) as f64
    }

    #[test]
    fn any_number_of_threads_finish_together() {
        for rounds in [12, 13, 14, 20] {
            for threads in 1..=64 {
                let time = relative_time(rounds, &vec![100; threads]);
                assert!(time < 1.05, "{rounds} rounds, {threads} threads: {time}");
            }
        }
    }

    #[test]
    fn threads_finish_together_although_a_quarter_runs_at_half_speed() {
        for rounds in [12, 13, 15] {
            for threads in 4..=64 {
                let mut piece_times = vec![100; threads];
                piece_times[..threads / 4].fill(200);
                let time = relative_time(rounds, &piece_times);
                assert!(time < 1.1, "{rounds} rounds, {threads} threads: {time}");
            }
        }
    }
}
