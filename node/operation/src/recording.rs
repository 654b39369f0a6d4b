//! What the change log holds of a write: no more than its readers want.

use stator_model::{
    GlobalIndex, Item, ItemView, KeySchema, Reader, StreamView, TableDescription, WholeImages,
    to_item_of,
};

/// How a write is recorded.
#[derive(Clone, Copy)]
pub struct Recording<'a> {
    schema: &'a KeySchema,
    indexes: &'a [GlobalIndex],
    whole: WholeImages,
    needs_stream: bool,
    is_by_service: bool,
}

/// An item as it is recorded.
pub enum Image<'a> {
    /// All of it.
    Whole(&'a dyn ItemView),
    /// What a reader wants of it, its key above all.
    Part(Item),
}

impl Image<'_> {
    /// The attributes.
    pub fn view(&self) -> &dyn ItemView {
        match self {
            Self::Whole(item) => *item,
            Self::Part(part) => part,
        }
    }
}

impl<'t> Recording<'t> {
    /// How a write of this table is recorded; `None` if nothing reads it.
    pub(crate) fn of(table: &'t TableDescription, is_by_service: bool) -> Option<Self> {
        let either = |one: WholeImages, other: WholeImages| WholeImages {
            old: one.old || other.old,
            new: one.new || other.new,
        };
        let whole = table.readers().filter_map(Reader::images).reduce(either)?;
        let (schema, indexes) = (&table.key_schema, table.global_indexes.as_slice());
        let needs_stream = table.readers().all(Reader::needs_stream);
        Some(Self { schema, indexes, whole, needs_stream, is_by_service })
    }

    /// How a write of this table is recorded where only a stream reads it, one with this view.
    pub fn for_stream(table: &'t TableDescription, view: StreamView, is_by_service: bool) -> Self {
        Self {
            schema: &table.key_schema,
            indexes: &[],
            whole: WholeImages { old: view.shows_old(), new: view.shows_new() },
            needs_stream: true,
            is_by_service,
        }
    }

    /// Whether no client has asked for the write.
    pub fn is_by_service(&self) -> bool {
        self.is_by_service
    }

    /// Whether nothing reads it unless the partition has an open shard.
    pub fn needs_stream(&self) -> bool {
        self.needs_stream
    }

    /// Whether global indexes read it.
    pub fn is_for_indexes(&self) -> bool {
        !self.indexes.is_empty()
    }

    /// What is recorded of an item as it was.
    pub fn before<'a>(&self, item: &'a dyn ItemView) -> Image<'a> {
        if self.whole.old {
            return Image::Whole(item);
        }
        Image::Part(to_item_of(item, &|name| self.is_key(name)))
    }

    /// What is recorded of an item as it is.
    pub fn after<'a>(&self, item: &'a dyn ItemView) -> Image<'a> {
        if self.whole.new {
            return Image::Whole(item);
        }
        let is_held = |name: &str| {
            self.is_key(name) || self.indexes.iter().any(|it| it.holds(self.schema, name))
        };
        Image::Part(to_item_of(item, &is_held))
    }

    /// Whether an attribute is of the key of the table or of one of its global indexes.
    fn is_key(&self, name: &str) -> bool {
        self.schema.attributes().any(|attribute| attribute.name == name)
            || self.indexes.iter().any(|index| index.is_key(self.schema, name))
    }
}
