//! The peer port: streams that others have dialled. They bring messages; what goes back is beats.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::BufReader;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::beats::Beats;
use super::frame::{Broken, Sequence, read_message};
use super::hello::{self, Hello};
use super::stream::Stream;
use super::witness::Seen;
use super::{Lane, Shared};
use crate::clock;
use crate::lines::Lines;
use crate::places::{Place, Places};

/// How long to wait when the host is out of something that accepting needs.
const PAUSE: Duration = Duration::from_millis(50);

/// Takes streams, for ever.
pub(super) async fn accept(shared: Arc<Shared>, listener: TcpListener) {
    let places = Places::new(shared.limits.handshakes);
    let failures: Arc<Lines> = Arc::default();
    let mut streams = JoinSet::new();
    loop {
        match listener.accept().await {
            Ok((tcp, address)) => {
                let place = places.take().await;
                streams.spawn(serve(Arc::clone(&shared), tcp, address, place));
            }
            Err(error) => {
                let sum_up =
                    |count| tracing::warn!(count, "the peer port could not take more streams");
                if failures.may_write(sum_up) {
                    tracing::warn!(%error, "the peer port cannot take a stream");
                }
                tokio::time::sleep(PAUSE).await;
            }
        }
        while streams.try_join_next().is_some() {}
    }
}

async fn serve(shared: Arc<Shared>, tcp: TcpStream, address: SocketAddr, place: Place) {
    let greeted = tokio::select! {
        greeted = timeout(shared.limits.hello_time, greet(&shared, tcp)) => greeted,
        () = place.lost() => return refused(&shared, address, "others came before it said hello"),
    };
    drop(place);
    let (stream, mine, theirs) = match greeted {
        Ok(Ok(greeted)) => greeted,
        Ok(Err(error)) => return refused(&shared, address, &error.to_string()),
        Err(_) => return refused(&shared, address, "it did not say hello in time"),
    };
    let Ok(admitted) = shared.registry.admit(&theirs) else { return };
    let (node, lane) = (theirs.node, theirs.lane);
    tokio::select! {
        Err(broken) = receive(&shared, stream, &mine, &theirs, &admitted.seen) => {
            tracing::debug!(%node, %lane, error = %broken, "a stream has ended");
        }
        _ = admitted.replaced => {
            tracing::debug!(%node, %lane, "a stream was replaced by a newer one");
        }
    }
    shared.registry.leave(&theirs, admitted.stream);
}

/// Says so once for each reason and host: the same host may dial often.
fn refused(shared: &Shared, address: SocketAddr, error: &str) {
    if shared.troubles.of_host(address.ip(), error.to_owned()) {
        tracing::warn!(%address, error, "a stream to the peer port was refused");
    }
}

async fn greet(shared: &Shared, tcp: TcpStream) -> Result<(Stream, Hello, Hello), hello::Error> {
    let mut stream = Stream::accept(shared, tcp).await?;
    let theirs = hello::read(&mut stream.bytes).await?;
    let mine = shared.hello(theirs.lane);
    if let Err(refusal) = stream.check(shared, &mine, &theirs) {
        hello::refuse(&mut stream.bytes, &refusal).await;
        return Err(refusal.into());
    }
    hello::write(&mut stream.bytes, &mine).await?;
    Ok((stream, mine, theirs))
}

/// Hands on what comes until the stream ends; meanwhile says that this node lives.
async fn receive(
    shared: &Shared,
    stream: Stream,
    mine: &Hello,
    theirs: &Hello,
    seen: &Seen,
) -> Result<(), Broken> {
    let lane = theirs.lane.number();
    let mut incoming = Sequence::new(&theirs.draw, &mine.draw, lane);
    let outgoing = Sequence::new(&mine.draw, &theirs.draw, lane);
    let (reader, writer) = tokio::io::split(stream.bytes);
    // Heads are a few bytes each.
    let mut reader = BufReader::new(reader);
    let beats = Beats::new();
    let receiving = async {
        loop {
            receive_one(shared, &beats, &mut reader, &mut incoming, theirs, seen).await?;
        }
    };
    tokio::select! {
        ended = receiving => ended,
        ended = beats.beat(writer, outgoing) => ended,
    }
}

async fn receive_one(
    shared: &Shared,
    beats: &Beats,
    reader: &mut (impl tokio::io::AsyncRead + Unpin),
    incoming: &mut Sequence,
    theirs: &Hello,
    seen: &Seen,
) -> Result<(), Broken> {
    let lane: Lane = theirs.lane;
    let head =
        beats.next_head(reader, incoming, shared.limits.lanes.of(lane).message_bytes, seen).await?;
    if lane == Lane::Raft {
        seen.message(clock::running());
    }
    // Room first: if no messages are taken, none are read, and the sender's queue fills up.
    let intake = shared.intakes.of(lane);
    let room = intake.room(head.length()).await;
    let bytes = read_message(reader, incoming, &head).await?;
    match intake.hand_on((theirs.node, theirs.life().start), bytes, room).await {
        true => Ok(()),
        false => Err(Broken::Closed),
    }
}
