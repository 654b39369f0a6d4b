//! A proxy that stands for the link to another region. Tests give it orders by `GET /ORDER` on its second port.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, sleep_until};

use crate::listen::listen;

/// The answer to an order.
pub(crate) const DONE: &[u8] = b"HTTP/1.0 200 OK\r\n\r\n";
/// How long bytes are under way on a slow link, in each direction.
const DELAY: Duration = Duration::from_millis(300);
/// For how long a link that flaps is down, and then up.
const FLAP: Duration = Duration::from_millis(700);
/// How often it does that for one order.
const FLAPS: usize = 10;

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Open,
    Slow,
    /// Connections stay, and carry nothing, as behind a cut cable.
    Cut,
    /// Connections are closed.
    Reset,
}

/// Passes connections on to this address, for ever.
pub(crate) async fn run(target: &str) -> io::Result<()> {
    let nodes = listen(7100).await?;
    let orders = listen(8080).await?;
    let state = watch::Sender::new(State::Open);
    loop {
        tokio::select! {
            from = nodes.accept() => drop(tokio::spawn(pass(from?.0, target.to_owned(), state.subscribe()))),
            from = orders.accept() => drop(tokio::spawn(obey(from?.0, state.clone()))),
        }
    }
}

/// The path of a request.
pub(crate) async fn read_order(stream: &mut TcpStream) -> io::Result<Option<String>> {
    let (mut stream, mut head) = (BufReader::new(stream), String::new());
    while !head.ends_with("\r\n\r\n") && stream.read_line(&mut head).await? > 0 {}
    Ok(head.split(' ').nth(1).map(str::to_owned))
}

/// Answers once the order is carried out.
async fn obey(mut stream: TcpStream, state: watch::Sender<State>) -> io::Result<()> {
    match read_order(&mut stream).await?.as_deref() {
        Some("/open") => _ = state.send_replace(State::Open),
        Some("/slow") => _ = state.send_replace(State::Slow),
        Some("/cut") => _ = state.send_replace(State::Cut),
        Some("/flap") => {
            for next in [State::Reset, State::Open].repeat(FLAPS) {
                state.send_replace(next);
                sleep(FLAP).await;
            }
        }
        _ => return stream.write_all(b"HTTP/1.0 404 Not Found\r\n\r\n").await,
    }
    stream.write_all(DONE).await
}

async fn pass(from: TcpStream, target: String, state: watch::Receiver<State>) -> io::Result<()> {
    let to = TcpStream::connect(target).await?;
    from.set_nodelay(true)?;
    to.set_nodelay(true)?;
    let (from, to, mut watched) = (from.into_split(), to.into_split(), state.clone());
    tokio::select! {
        ended = carry(from.0, to.1, state.clone()) => ended,
        ended = carry(to.0, from.1, state) => ended,
        _ = watched.wait_for(|it| *it == State::Reset) => Ok(()),
    }
}

/// Carries the bytes of one direction. What was sent over a cut link arrives when it is open again, even if its sender has given up.
async fn carry(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    mut state: watch::Receiver<State>,
) -> io::Result<()> {
    let (sender, mut under_way) = mpsc::channel(64);
    let read = async move {
        loop {
            let mut bytes = Vec::with_capacity(64 << 10);
            let has_ended = from.read_buf(&mut bytes).await? == 0;
            if has_ended || sender.send((Instant::now(), bytes)).await.is_err() {
                return io::Result::Ok(());
            }
        }
    };
    let write = async {
        while let Some((sent, bytes)) = under_way.recv().await {
            if state.wait_for(|it| *it != State::Cut).await.is_ok_and(|it| *it == State::Slow) {
                sleep_until(sent + DELAY).await;
            }
            to.write_all(&bytes).await?;
        }
        Ok(())
    };
    tokio::try_join!(read, write).map(drop)
}
