//! Messages between nodes, and commands, as a line of the trace.

use std::fmt;

use stator_operation::ItemCommand;
use stator_replica::PeerMessage;
use stator_replica::message::{Append, AppendAnswer, Body, Vote, VoteAnswer};

/// A command in short.
pub(super) struct Command<'a>(pub(super) &'a ItemCommand);

impl fmt::Display for Command<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            ItemCommand::Prepare(it) => write!(f, "a prepare of {:?}", it.attempt)?,
            ItemCommand::Finish(it) => {
                write!(f, "a finish of {:?}, {:?}", it.attempt, it.commit.map(|it| it.at))?
            }
            ItemCommand::Row(_) => write!(f, "a change of a row")?,
            ItemCommand::Merge(it) => write!(f, "a merge of {:?}", it.write)?,
            ItemCommand::Expire(_) => write!(f, "an expiry")?,
            ItemCommand::Put(_)
            | ItemCommand::Update(_)
            | ItemCommand::Delete(_)
            | ItemCommand::Check(_) => write!(f, "a write")?,
        }
        write!(f, " under {:?}", self.0.version())
    }
}

/// A message in short: groups as `g1`, terms as `t2`, indexes as `i3`.
pub(super) struct Short<'a>(pub(super) &'a PeerMessage);

impl fmt::Display for Short<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for beat in &self.0.heartbeats {
            let (group, term, commit, round) = (beat.group, beat.term, beat.commit, beat.round);
            write!(f, " g{group} t{term} leads, i{commit} is committed, round {round};")?;
        }
        for beat in &self.0.heartbeat_answers {
            write!(f, " g{} t{} follows, round {};", beat.group, beat.term, beat.round)?;
        }
        for message in &self.0.raft {
            write!(f, " g{} t{}", message.group, message.term)?;
            match &message.body {
                Some(Body::Append(Append { index, log_term, commit, entries })) => {
                    let count = entries.len();
                    write!(
                        f,
                        " {count} entries behind i{index} t{log_term}, i{commit} committed;"
                    )?;
                }
                Some(Body::AppendAnswer(AppendAnswer { index, refused, .. })) => match refused {
                    None => write!(f, " has up to i{index};")?,
                    Some(hint) => {
                        write!(f, " has no i{index}, try i{} t{};", hint.index, hint.term)?
                    }
                },
                Some(Body::Vote(Vote { is_pre, index, log_term, .. })) => {
                    let asks = if *is_pre { "would get votes?" } else { "wants votes" };
                    write!(f, " {asks} Its log ends at i{index} t{log_term};")?;
                }
                Some(Body::VoteAnswer(VoteAnswer { is_pre, granted, .. })) => {
                    let says = if *granted { "yes" } else { "no" };
                    write!(f, " {says}{};", if *is_pre { ", it would" } else { "" })?;
                }
                Some(Body::TimeoutNow(_)) => write!(f, " hands over;")?,
                None => write!(f, " something unknown;")?,
            }
        }
        match self.0.ready.as_slice() {
            [] => Ok(()),
            ready => write!(f, " leads {ready:?}"),
        }
    }
}
