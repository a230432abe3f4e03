//! A compact set of sector numbers.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A sparse bitmap of ascending words. Word `n` covers the sectors from `64 * n`, and no stored word is zero. Clones share memory.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct SectorSet(Arc<[(u64, u64)]>);

impl SectorSet {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn contains(&self, sector: u64) -> bool {
        self.word(sector / 64) >> (sector % 64) & 1 == 1
    }

    pub fn word(&self, index: u64) -> u64 {
        let found = self.0.binary_search_by_key(&index, |(index, _)| *index);
        found.map_or(0, |at| self.0[at].1)
    }

    /// The index and the bits of each word, ascending.
    pub fn words(&self) -> impl Iterator<Item = (u64, u64)> {
        self.0.iter().copied()
    }

    /// The union of the words.
    pub fn from_words(words: impl IntoIterator<Item = (u64, u64)>) -> Self {
        let mut words = Vec::from_iter(words.into_iter().filter(|(_, word)| *word != 0));
        words.sort_unstable();
        let union = |same: &[(u64, u64)]| (same[0].0, same.iter().fold(0, |all, w| all | w.1));
        Self(words.chunk_by(|a, b| a.0 == b.0).map(union).collect())
    }

    pub fn without(&self, other: &Self) -> Self {
        match other.is_empty() {
            true => self.clone(),
            false => Self::from_words(self.words().map(|(i, word)| (i, word & !other.word(i)))),
        }
    }

    /// The members from `first` on, ascending.
    pub fn iter_from(&self, first: u64) -> impl DoubleEndedIterator<Item = u64> {
        self.0[self.0.partition_point(|(index, _)| *index < first / 64)..]
            .iter()
            .flat_map(|(index, word)| bits(*word).map(move |bit| index * 64 + bit))
            .filter(move |sector| *sector >= first)
    }
}

impl Serialize for SectorSet {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.words())
    }
}

impl<'de> Deserialize<'de> for SectorSet {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        BTreeMap::deserialize(deserializer).map(Self::from_words)
    }
}

impl FromIterator<u64> for SectorSet {
    fn from_iter<T: IntoIterator<Item = u64>>(sectors: T) -> Self {
        Self::from_words(sectors.into_iter().map(|n| (n / 64, 1 << (n % 64))))
    }
}

/// The positions of the set bits, ascending.
pub fn bits(word: u64) -> impl DoubleEndedIterator<Item = u64> {
    (0..64).filter(move |bit| word >> bit & 1 == 1)
}
