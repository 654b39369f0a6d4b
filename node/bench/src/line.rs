//! A long line, as between two regions: a TCP proxy that delays all bytes by the same time, and limits no rate.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use crate::clock;
use crate::error::{Result, io};

/// Bytes of one read, and how many reads are under way in one direction of a connection.
const PIECE: usize = 64 << 10;
const PIECES: usize = 1024;

/// See the module. Dropped, it takes no more connections; each ends when one of its ends closes it.
#[derive(Debug)]
pub struct Line {
    address: SocketAddr,
    is_over: Arc<AtomicBool>,
}

impl Line {
    /// One that leads to this address, with this delay each way.
    ///
    /// # Errors
    /// If there is no free port.
    pub fn to(node: SocketAddr, delay: Duration) -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").map_err(io("find a free port"))?;
        let address = listener.local_addr().map_err(io("find a free port"))?;
        let is_over = Arc::<AtomicBool>::default();
        let shared = Arc::clone(&is_over);
        thread::spawn(move || {
            let diallers = listener.incoming().take_while(|_| !shared.load(Ordering::Relaxed));
            for dialler in diallers.flatten() {
                // A dialler whose connection is closed tries again.
                let _ = connect(dialler, node, delay);
            }
        });
        Ok(Self { address, is_over })
    }

    /// Where it begins.
    pub const fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for Line {
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
        // It wakes the thread that accepts.
        let _ = TcpStream::connect(self.address);
    }
}

fn connect(dialler: TcpStream, node: SocketAddr, delay: Duration) -> io::Result<()> {
    let node = TcpStream::connect(node)?;
    dialler.set_nodelay(true).and(node.set_nodelay(true))?;
    pass(dialler.try_clone()?, node.try_clone()?, delay);
    pass(node, dialler, delay);
    Ok(())
}

fn pass(mut from: TcpStream, mut to: TcpStream, delay: Duration) {
    let (line, end) = mpsc::sync_channel(PIECES);
    thread::spawn(move || {
        let mut buffer = vec![0; PIECE];
        while let Some(bytes) = from.read(&mut buffer).ok().and_then(|read| buffer.get(..read)) {
            if bytes.is_empty() || line.send((clock::now() + delay, bytes.to_vec())).is_err() {
                return;
            }
        }
    });
    thread::spawn(move || {
        let written = end.iter().try_for_each(|(due, bytes)| {
            clock::wait_until(due);
            to.write_all(&bytes)
        });
        written.and(to.shutdown(Shutdown::Write))
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_are_delayed_each_way_and_do_not_wait_for_each_other() {
        let (node, delay) = (TcpListener::bind("127.0.0.1:0").unwrap(), Duration::from_millis(200));
        let line = Line::to(node.local_addr().unwrap(), delay).unwrap();
        let (mut dialler, began) = (TcpStream::connect(line.address()).unwrap(), clock::now());
        let sent = vec![7; 50 * PIECE];
        dialler.write_all(&sent).unwrap();
        dialler.shutdown(Shutdown::Write).unwrap();
        let (mut stream, mut got) = (node.accept().unwrap().0, Vec::new());
        stream.read_to_end(&mut got).unwrap();
        assert!(got == sent && clock::now() - began >= delay);
        stream.write_all(b"!").unwrap();
        dialler.read_exact(&mut [0]).unwrap();
        assert!((2 * delay..25 * delay).contains(&(clock::now() - began)));
    }
}
