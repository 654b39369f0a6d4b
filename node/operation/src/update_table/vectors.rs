//! `VectorIndexUpdates`: a vector index is made or deleted while its table serves.

use stator_model::definition::{BillingMode, VectorIndexDraft};
use stator_model::{IndexUpdate, KeyAttribute, TableDraft};
use stator_protocol::ApiError;

use super::indexes::one_at_a_time;
use crate::constraint::{Violations, invalid};
use crate::create_table::{faults, indexes};
use crate::shape::shape;
use crate::vector_index::VectorIndexMember;

shape! {
    pub(super) struct VectorUpdateMember as "VectorIndexUpdate" {
        "Create" => create: VectorIndexMember,
        "Delete" => delete: DeleteMember,
    }
}

shape! {
    struct DeleteMember as "DeleteVectorIndexAction" { "IndexName" => name: String }
}

/// The index that is to be made, and the name of that which is to be deleted.
type Asked = (Option<VectorIndexDraft>, Option<String>);

/// What each element asks, or violations are noted.
pub(super) fn asked(violations: &mut Violations, given: Vec<VectorUpdateMember>) -> Vec<Asked> {
    let all = given.into_iter().zip(1..).map(|(element, place)| {
        let at = |rest: &str| format!("vectorIndexUpdates.{place}.member.{rest}");
        let create = element.create.and_then(|it| it.check(violations, &at("create")));
        (
            create,
            element
                .delete
                .and_then(|it| indexes::name(violations, &at("delete.indexName"), it.name)),
        )
    });
    all.collect()
}

/// The one update that a request may have, beside these of global secondary indexes.
pub(super) fn update(
    mut asked: Vec<Asked>,
    definitions: Option<Vec<KeyAttribute>>,
    others: &[IndexUpdate],
) -> Result<Option<IndexUpdate>, ApiError> {
    let Some(only) = asked.pop() else { return Ok(None) };
    if !asked.is_empty() || others.iter().any(|it| !matches!(it, IndexUpdate::Bill { .. })) {
        return Err(one_at_a_time());
    }
    let draft = match only {
        (None, Some(name)) => return Ok(Some(IndexUpdate::Delete { name })),
        (Some(index), None) => TableDraft {
            attributes: definitions.unwrap_or_default(),
            vector_indexes: Some(vec![index]),
            mode: BillingMode::PayPerRequest,
            ..TableDraft::default()
        },
        _ => return Err(invalid("A VectorIndexUpdate must have exactly one of Create and Delete")),
    };
    let index = draft.check_new_index().map_err(|found| faults::error(&draft, &found))?;
    Ok(Some(IndexUpdate::Create(index)))
}
