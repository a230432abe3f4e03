//! A strict parser for one sector's vanilla proof.
//!
//! bincode accepts several encodings of one proof. rust-fil-proofs panics on some malformed proofs (words >= r, indexes
//! above 7, wrong vector lengths) and wastes a whole SNARK on others (wrong roots or sector order). This parser accepts
//! exactly one layout and checks everything that needs no hashing. The Merkle check then verifies that the paths lead
//! to the root.

use std::fmt;

use crate::{Layout, Sector, Word, is_canonical};

/// The sector and challenges that the proof must match.
#[derive(Clone, Copy, Debug)]
pub struct Expected<'a> {
    /// Layout of the proof type.
    pub layout: Layout,
    /// Sector number and comm_r of the manifest.
    pub sector: Sector,
    /// The challenged leaf indexes. Their number must match the layout.
    pub challenges: &'a [u64],
}

/// A well-formed proof; borrows the bytes.
#[derive(Clone, Debug)]
pub struct Vanilla<'a> {
    /// Commitment to the column tree.
    pub comm_c: &'a Word,
    /// Commitment to the replica tree, the root of every inclusion proof.
    pub comm_r_last: &'a Word,
    /// One per challenge, in the order of the challenges.
    pub inclusions: Vec<Inclusion<'a>>,
}

/// The path of one leaf.
#[derive(Clone, Debug)]
pub struct Inclusion<'a> {
    /// The challenged leaf.
    pub leaf: &'a Word,
    /// From the leaf's row upwards.
    pub levels: Vec<Level<'a>>,
}

/// One level of a Merkle path: the siblings and the node's position among them.
#[derive(Clone, Debug)]
pub struct Level<'a> {
    /// 7 siblings, or 1 at the binary top.
    pub siblings: Vec<&'a Word>,
    /// 0..=7, or 0..=1 at the binary top.
    pub index: usize,
}

/// Why a vanilla proof is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VanillaError {
    /// The proof has the wrong length.
    Length {
        /// The actual length.
        found: usize,
        /// The layout's length.
        expected: usize,
    },
    /// The proof is for another sector.
    Sector(u64),
    /// The proof is for another replica.
    CommR,
    /// The length, count or tag at this offset has an unexpected value.
    Structure(usize),
    /// The word at this offset is not below the modulus.
    NonCanonical(usize),
    /// The index at this offset is too large.
    Index(usize),
    /// This challenge's path belongs to another leaf.
    Challenge(usize),
    /// The root of this challenge's path is not comm_r_last.
    Root(usize),
}

impl VanillaError {
    /// The code of a `checked` answer.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Length { .. } => "length",
            Self::Sector(_) => "sector",
            Self::CommR => "comm-r",
            Self::Structure(_) => "structure",
            Self::NonCanonical(_) => "non-canonical",
            Self::Index(_) => "index",
            Self::Challenge(_) => "challenge",
            Self::Root(_) => "root",
        }
    }
}

/// Parses one sector's vanilla proof and checks it against `expected`.
///
/// # Panics
/// If the length of `expected.challenges` does not match the layout. That is a bug in the caller.
pub fn parse_vanilla<'a>(
    expected: &Expected<'_>,
    bytes: &'a [u8],
) -> Result<Vanilla<'a>, VanillaError> {
    let layout = expected.layout;
    assert_eq!(expected.challenges.len(), layout.challenges);
    if bytes.len() != layout.vanilla_len() {
        return Err(VanillaError::Length {
            found: bytes.len(),
            expected: layout.vanilla_len(),
        });
    }
    let mut cursor = Cursor { bytes, offset: 0 };
    let number = cursor.u64();
    if number != expected.sector.number {
        return Err(VanillaError::Sector(number));
    }
    if cursor.raw_word() != &expected.sector.comm_r {
        return Err(VanillaError::CommR);
    }
    cursor.constant(1)?;
    cursor.constant(layout.challenges as u64)?;
    let mut roots = Vec::with_capacity(layout.challenges);
    let mut inclusions = Vec::with_capacity(layout.challenges);
    for (position, &challenge) in expected.challenges.iter().enumerate() {
        let (root, inclusion) = parse_inclusion(&mut cursor, &layout)?;
        if leaf_index(&inclusion) != challenge {
            return Err(VanillaError::Challenge(position));
        }
        roots.push(root);
        inclusions.push(inclusion);
    }
    let comm_c = cursor.word()?;
    let comm_r_last = cursor.word()?;
    assert_eq!(
        cursor.offset,
        bytes.len(),
        "the layout covers the whole proof"
    );
    if let Some(position) = roots.iter().position(|root| *root != comm_r_last) {
        return Err(VanillaError::Root(position));
    }
    Ok(Vanilla {
        comm_c,
        comm_r_last,
        inclusions,
    })
}

fn parse_inclusion<'a>(
    cursor: &mut Cursor<'a>,
    layout: &Layout,
) -> Result<(&'a Word, Inclusion<'a>), VanillaError> {
    let shape = layout.shape;
    cursor.tag(shape.tag())?;
    let mut levels =
        Vec::with_capacity(shape.base_levels + usize::from(shape.sub) + usize::from(shape.top));
    // `Single` encodes root and leaf before its path. `Sub` and `Top` encode them after their paths.
    if !shape.sub {
        let root = cursor.word()?;
        let leaf = cursor.word()?;
        cursor.path(shape.base_levels, 8, &mut levels)?;
        return Ok((root, Inclusion { leaf, levels }));
    }
    cursor.path(shape.base_levels, 8, &mut levels)?;
    cursor.path(1, 8, &mut levels)?;
    if shape.top {
        cursor.path(1, 2, &mut levels)?;
    }
    let root = cursor.word()?;
    let leaf = cursor.word()?;
    Ok((root, Inclusion { leaf, levels }))
}

/// The indexes of a path are the digits of the leaf index, least significant first. The binary top is the last digit, so that every
/// digit below it is octal.
fn leaf_index(inclusion: &Inclusion<'_>) -> u64 {
    inclusion
        .levels
        .iter()
        .rev()
        .fold(0, |index, level| index << 3 | level.index as u64)
}

/// The caller has already checked the total length, so reads cannot run past the end.
struct Cursor<'a> {
    bytes: &'a [u8],
    offset: usize,
}

impl<'a> Cursor<'a> {
    fn array<const N: usize>(&mut self) -> &'a [u8; N] {
        let bytes: &'a [u8] = self.bytes;
        let slice = &bytes[self.offset..self.offset + N];
        self.offset += N;
        slice.try_into().expect("the slice has N bytes")
    }

    fn u64(&mut self) -> u64 {
        u64::from_le_bytes(*self.array())
    }

    fn raw_word(&mut self) -> &'a Word {
        self.array()
    }

    fn word(&mut self) -> Result<&'a Word, VanillaError> {
        let offset = self.offset;
        let word = self.raw_word();
        if is_canonical(word) {
            Ok(word)
        } else {
            Err(VanillaError::NonCanonical(offset))
        }
    }

    fn constant(&mut self, expected: u64) -> Result<(), VanillaError> {
        let offset = self.offset;
        if self.u64() == expected {
            Ok(())
        } else {
            Err(VanillaError::Structure(offset))
        }
    }

    fn tag(&mut self, expected: u32) -> Result<(), VanillaError> {
        let offset = self.offset;
        if u32::from_le_bytes(*self.array()) == expected {
            Ok(())
        } else {
            Err(VanillaError::Structure(offset))
        }
    }

    fn path(
        &mut self,
        length: usize,
        arity: usize,
        levels: &mut Vec<Level<'a>>,
    ) -> Result<(), VanillaError> {
        self.constant(length as u64)?;
        for _ in 0..length {
            self.constant(arity as u64 - 1)?;
            let mut siblings = Vec::with_capacity(arity - 1);
            for _ in 1..arity {
                siblings.push(self.word()?);
            }
            let offset = self.offset;
            let index = self.u64();
            if index >= arity as u64 {
                return Err(VanillaError::Index(offset));
            }
            levels.push(Level {
                siblings,
                index: index as usize,
            });
        }
        Ok(())
    }
}

impl fmt::Display for VanillaError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Length { found, expected } => {
                write!(
                    f,
                    "the vanilla proof has {found} bytes instead of {expected}"
                )
            }
            Self::Sector(number) => write!(f, "the proof is for sector {number}"),
            Self::CommR => f.write_str("the proof is for another comm_r"),
            Self::Structure(offset) => {
                write!(f, "unexpected length or tag at offset {offset}")
            }
            Self::NonCanonical(offset) => {
                write!(f, "the word at offset {offset} is not a field element")
            }
            Self::Index(offset) => write!(f, "the index at offset {offset} is too large"),
            Self::Challenge(position) => write!(
                f,
                "path {position} is not for the challenged leaf: the randomness or the proof type differs"
            ),
            Self::Root(position) => write!(f, "the root of path {position} is not comm_r_last"),
        }
    }
}

impl std::error::Error for VanillaError {}
