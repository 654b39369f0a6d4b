//! Writes sections of one table anew. Those of one range that follow each other become one, without what they repeat.

use crate::archive::AT_ONCE;
use crate::log::FoundSection;
use crate::object::{Draft, Extent};
use crate::{Archive, Error};

/// The sections that are left, in the order of their ranges and then of their beginnings.
pub(crate) struct Joining(std::vec::IntoIter<FoundSection>);

impl Joining {
    pub(crate) fn new(mut sections: Vec<FoundSection>) -> Self {
        sections.sort_by_cached_key(|found| {
            let Extent { range, after, .. } = found.section.extent.clone();
            (range.start, range.end, after)
        });
        Self(sections.into_iter())
    }

    /// As many as fill a pack that is rolled up; `None` after the last.
    pub(crate) async fn next(&mut self, archive: &Archive) -> Result<Option<Draft>, Error> {
        let (mut draft, mut open) = (Draft::new(archive.sizes.frame), None::<Extent>);
        while draft.bytes() < archive.sizes.rolled
            && let Some(found) = self.0.next()
        {
            let next = &found.section.extent;
            let ends = |open: &mut Extent| open.range != next.range || open.until < next.after;
            open.take_if(ends).into_iter().for_each(|extent| draft.end_section(extent));
            let extent = open.get_or_insert_with(|| Extent { until: next.after, ..next.clone() });
            let frames: Vec<_> = found.frames().collect();
            for frames in frames.chunks(AT_ONCE) {
                let records = archive.read(frames).await?;
                let new = records.iter().filter(|record| record.at > extent.until.bits());
                new.for_each(|record| draft.push(record));
            }
            extent.until = extent.until.max(next.until);
        }
        Ok(open.map(|extent| {
            draft.end_section(extent);
            draft
        }))
    }
}
