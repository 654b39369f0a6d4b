//! A TCP proxy before the nodes of a region, as a load balancer at the end of a long line: it delays, goes silent, and breaks.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

/// Bytes of one read, and how many reads are under way in one direction of a connection.
const PIECE: usize = 64 << 10;
const PIECES: usize = 64;

/// What a link does with bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// It passes them.
    Open,
    /// It passes them after this time, each way.
    Slow(Duration),
    /// It passes so many, and is silent from then on.
    SilentAfter(usize),
    /// It keeps them. They arrive once it is open, also if their sender has given up.
    Silent,
    /// It closes all connections, new ones too.
    Broken,
}

/// See the module. It ends when it is dropped.
#[derive(Debug)]
pub struct Link {
    address: SocketAddr,
    state: watch::Sender<State>,
    _task: JoinSet<()>,
}

impl Link {
    /// One that passes each connection to the next of these nodes that listens.
    pub(crate) async fn start(mut nodes: Vec<SocketAddr>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
        let address = listener.local_addr().expect("it has an address");
        let (state, mut task) = (watch::Sender::new(State::Open), JoinSet::new());
        let shared = state.clone();
        task.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((dialler, _)) = listener.accept().await {
                nodes.rotate_left(1);
                connections.spawn(connect(dialler, nodes.clone(), shared.clone()));
                while connections.try_join_next().is_some() {}
            }
        });
        Self { address, state, _task: task }
    }

    /// Where it listens.
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Has it be so from now on.
    pub fn set(&self, state: State) {
        self.state.send_replace(state);
    }

    /// How it is now.
    pub fn state(&self) -> State {
        *self.state.borrow()
    }
}

async fn connect(
    mut dialler: TcpStream,
    nodes: Vec<SocketAddr>,
    state: watch::Sender<State>,
) -> io::Result<()> {
    let relay = async {
        let mut node = TcpStream::connect(&*nodes).await?;
        dialler.set_nodelay(true).and(node.set_nodelay(true))?;
        let ((from_dialler, to_dialler), (from_node, to_node)) = (dialler.split(), node.split());
        let there = pass(from_dialler, to_node, &state);
        tokio::try_join!(there, pass(from_node, to_dialler, &state)).map(drop)
    };
    let mut watched = state.subscribe();
    tokio::select! {
        biased;
        _ = watched.wait_for(|state| *state == State::Broken) => Ok(()),
        ended = relay => ended,
    }
}

/// Reads on while earlier bytes wait, so that a delay is not also a limit of the rate.
async fn pass(
    mut from: ReadHalf<'_>,
    mut to: WriteHalf<'_>,
    state: &watch::Sender<State>,
) -> io::Result<()> {
    let (line, mut end) = mpsc::channel(PIECES);
    let read = async move {
        loop {
            let mut bytes = Vec::with_capacity(PIECE);
            let is_over = from.read_buf(&mut bytes).await? == 0;
            if is_over || line.send((Instant::now(), bytes)).await.is_err() {
                return Ok(());
            }
        }
    };
    let write = async {
        let mut watched = state.subscribe();
        while let Some((since, bytes)) = end.recv().await {
            let passing = watched.wait_for(|state| *state != State::Silent).await.map(|it| *it);
            if let Ok(State::Slow(delay)) = passing {
                sleep_until(since + delay).await;
            }
            state.send_if_modified(|state| {
                let State::SilentAfter(left) = *state else { return false };
                *state = left.checked_sub(bytes.len()).map_or(State::Silent, State::SilentAfter);
                true
            });
            to.write_all(&bytes).await?;
        }
        to.shutdown().await
    };
    tokio::try_join!(read, write).map(drop)
}
