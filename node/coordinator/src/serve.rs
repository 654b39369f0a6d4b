//! What other nodes ask of this one: done here or not at all, so that no question goes in circles.

use std::time::Duration;

use bytes::Bytes;
use stator_model::NodeId;
use stator_operation::feed::{Feed, Taken};
use stator_operation::read::Part;
use stator_operation::wire::{
    self, ControlAnswer, ControlRequest, NotDone, ReadAnswer, Work, WriteAnswer,
};
use stator_operation::{ItemCommand, Request};
use stator_protocol::ApiError;
use stator_route::{Attempt, ServedRead, ServedReadStep, ServedWrite, ServedWriteStep};

use crate::base::catalog::NotMade;
use crate::base::remote::misunderstood;
use crate::{DEADLINE, Environment, Known, committed, indexes, look_up, submit, tables};

/// The command that another node sent, and how long an answer is of use.
///
/// # Errors
/// The answer, if there is nothing to do.
pub fn command(
    here: &impl Environment,
    from: NodeId,
    bytes: Bytes,
) -> Result<(Box<ItemCommand>, Duration), Box<WriteAnswer>> {
    Err(Box::new(match here.view(|picture| wire::Request::decode(bytes, &picture.catalog)) {
        Ok(wire::Request { remaining, work: Work::Write(command) }) => {
            return Ok((command, remaining));
        }
        Ok(wire::Request { work: Work::Read(_), .. }) => {
            WriteAnswer::Done(Err(strange(here, from, &"a read")))
        }
        Err(wire::Error::Stale(_)) => WriteAnswer::NotDone(NotDone::Stale),
        Err(error) => WriteAnswer::Done(Err(strange(here, from, &error))),
    }))
}

/// The part of a read that another node sent, likewise.
///
/// # Errors
/// The answer, if there is nothing to do.
pub fn part(
    here: &impl Environment,
    from: NodeId,
    bytes: Bytes,
) -> Result<(Part, Duration), ReadAnswer> {
    match here.view(|picture| wire::Request::decode(bytes, &picture.catalog)) {
        Ok(wire::Request { remaining, work: Work::Read(part) }) => Ok((part, remaining)),
        Ok(wire::Request { work: Work::Write(_), .. }) => {
            Err(ReadAnswer::Failed(strange(here, from, &"a write")))
        }
        // The table is not known here yet, or not any more.
        Err(wire::Error::Stale(_)) => Err(ReadAnswer::NotServing(None)),
        Err(error) => Err(ReadAnswer::Failed(strange(here, from, &error))),
    }
}

/// Carries a command out, if its partition is led here.
pub async fn write(
    here: &impl Environment,
    command: Box<ItemCommand>,
    deadline: Duration,
) -> WriteAnswer {
    let mut served = ServedWrite::new(command, deadline);
    loop {
        let step = here
            .view(|picture| served.next(&picture.catalog, &Known::new(here, picture), here.now()));
        match step {
            ServedWriteStep::Done(answer) => return answer,
            ServedWriteStep::Submit(partition, command) => {
                let attempt = submit(here, partition, command, deadline).await;
                served.answered(attempt.unwrap_or_else(|error| Attempt::Done(Err(error))));
            }
        }
    }
}

/// Looks a part up, if the replica here may answer.
pub async fn read(here: &impl Environment, part: Part, deadline: Duration) -> ReadAnswer {
    let mut served = ServedRead::new(part, deadline);
    loop {
        let step = here
            .view(|picture| served.next(&picture.catalog, &Known::new(here, picture), here.now()));
        match step {
            ServedReadStep::Done(answer) => return answer,
            ServedReadStep::Read(partition, part) => {
                match look_up(here, partition, (&part, &part), deadline).await {
                    Ok(Some(found)) => served.found(&part, found),
                    Ok(None) => {
                        let leader = here
                            .view(|picture| picture.replicas.get(&partition).map(|it| it.leader()));
                        served.not_here(leader.flatten());
                    }
                    Err(error) => served.failed(error),
                }
            }
        }
    }
}

/// Takes what an index is fed.
pub async fn feed(here: &impl Environment, from: NodeId, bytes: Bytes) -> Taken {
    match Feed::decode(bytes) {
        Ok(feed) => indexes::take(here, feed).await,
        Err(error) => {
            strange(here, from, &error);
            Taken::No(None)
        }
    }
}

/// Up to where the catalog is committed; nothing if it is not led here.
pub async fn catalog(here: &impl Environment) -> Bytes {
    let index = committed(here, here.now() + DEADLINE).await;
    index.map_or_else(Bytes::new, |index| Bytes::copy_from_slice(&index.get().to_le_bytes()))
}

/// Changes tables for a client of another node, if the catalog is led here.
pub async fn control(here: &impl Environment, from: NodeId, bytes: Bytes) -> ControlAnswer {
    let index = || here.view(|picture| picture.index);
    let request = ControlRequest::decode(bytes).map_err(|error| strange(here, from, &error));
    let request =
        request.and_then(|it| Ok((Request::parse(it.operation, &it.body)?, it.requester)));
    let (request, requester) = match request {
        Ok(request) => request,
        Err(error) => return ControlAnswer::Decided { index: index(), reply: Err(error) },
    };
    let reply = match tables::change_here(here, request, requester).await {
        Ok(reply) => String::from_utf8(reply.to_body()).map_err(|_| ApiError::internal()),
        Err(NotMade::Refused(error)) => Err(error),
        Err(NotMade::NotLeader(leader)) => {
            return ControlAnswer::NotLeader(leader.filter(|leader| *leader != here.id()));
        }
        Err(NotMade::Unknown) => return ControlAnswer::Unknown,
    };
    // After the decision: the picture has it by now.
    ControlAnswer::Decided { index: index(), reply }
}

/// The answer to what makes no sense.
fn strange(here: &impl Environment, from: NodeId, error: &impl ToString) -> ApiError {
    misunderstood(here, from, "a request", error);
    ApiError::internal()
}
