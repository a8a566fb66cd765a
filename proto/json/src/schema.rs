//! The contract's descriptors together with their comments, for references and help texts.

use std::collections::BTreeMap;

use prost_reflect::DescriptorPool;
use prost_reflect::prost::Message;
use prost_reflect::prost_types::FileDescriptorSet;

/// Services and messages, with their comments.
#[derive(Clone, Debug)]
pub struct Schema {
    pool: DescriptorPool,
    /// Comments of each file, by the path of the commented element.
    comments: BTreeMap<String, BTreeMap<Vec<i32>, String>>,
}

impl Schema {
    /// Reads an encoded descriptor set; `None`: it is damaged.
    #[must_use]
    pub fn read(descriptors: &[u8]) -> Option<Self> {
        let mut set = FileDescriptorSet::decode(descriptors).ok()?;
        let mut comments = BTreeMap::new();
        for file in &mut set.file {
            // Only the text is kept: positions in files take a multiple of it.
            let places = file.source_code_info.take().unwrap_or_default().location;
            let texts = places.into_iter().filter_map(|place| Some((place.path, one_line(&place.leading_comments?))));
            comments.insert(file.name().to_owned(), texts.collect());
        }
        Some(Self { pool: DescriptorPool::from_file_descriptor_set(set).ok()?, comments })
    }

    /// The descriptors, which hold no comments themselves.
    #[must_use]
    pub fn pool(&self) -> &DescriptorPool {
        &self.pool
    }

    /// The comment at a path of a file, on one line; empty: there is none.
    #[must_use]
    pub fn comment(&self, file: &str, path: &[i32]) -> &str {
        self.comments.get(file).and_then(|of| of.get(path)).map(String::as_str).unwrap_or_default()
    }
}

fn one_line(comment: &str) -> String {
    comment.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// First sentence of a comment, without its full stop.
#[must_use]
pub fn first_sentence(comment: &str) -> &str {
    comment.split_once(". ").map_or(comment, |(first, _)| first).trim_end_matches('.')
}
