//! A compact set of sector numbers.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// A sparse bitmap. Word `n` covers the sectors from `64 * n`, and no stored word is zero.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct SectorSet(BTreeMap<u64, u64>);

impl SectorSet {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn contains(&self, sector: u64) -> bool {
        self.word(sector / 64) >> (sector % 64) & 1 == 1
    }

    pub fn word(&self, index: u64) -> u64 {
        self.0.get(&index).copied().unwrap_or(0)
    }

    /// The index and the bits of each word, ascending.
    pub fn words(&self) -> impl Iterator<Item = (u64, u64)> + '_ {
        self.0.iter().map(|(index, word)| (*index, *word))
    }

    /// The union of the words.
    pub fn from_words(words: impl IntoIterator<Item = (u64, u64)>) -> Self {
        let mut set = Self::default();
        for (index, word) in words.into_iter().filter(|(_, word)| *word != 0) {
            *set.0.entry(index).or_default() |= word;
        }
        set
    }

    pub fn without(&self, other: &Self) -> Self {
        Self::from_words(self.words().map(|(i, word)| (i, word & !other.word(i))))
    }

    /// The members from `first` on, ascending.
    pub fn iter_from(&self, first: u64) -> impl DoubleEndedIterator<Item = u64> + '_ {
        self.0
            .range(first / 64..)
            .flat_map(|(index, word)| bits(*word).map(move |bit| index * 64 + bit))
            .filter(move |sector| *sector >= first)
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
