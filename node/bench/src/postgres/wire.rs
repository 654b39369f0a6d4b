//! Prepared statements on a blocking socket. The client shares the cores with the servers, so it is as thin as that of HTTP.

use std::io::{self, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};

use super::USER;
use crate::error::{Result, io};

/// A connection that the server trusts without a password.
pub struct Wire {
    socket: BufReader<TcpStream>,
    unsent: Vec<u8>,
    last_row: Vec<u8>,
}

fn length(bytes: usize) -> [u8; 4] {
    u32::try_from(bytes).unwrap_or(u32::MAX).to_be_bytes()
}

impl Wire {
    /// Connects.
    ///
    /// # Errors
    /// If the server refuses.
    pub fn open(address: SocketAddr) -> Result<Self> {
        let socket = TcpStream::connect(address).and_then(|it| it.set_nodelay(true).map(|()| it));
        let socket =
            BufReader::with_capacity(64 << 10, socket.map_err(io("connect to PostgreSQL"))?);
        let mut wire = Self { socket, unsent: Vec::new(), last_row: Vec::new() };
        wire.add(b"", format!("\0\x03\0\0user\0{USER}\0database\0postgres\0\0").as_bytes());
        wire.exchange().map_err(io("log in to PostgreSQL"))?;
        Ok(wire)
    }

    /// Gives a statement a name.
    ///
    /// # Errors
    /// If the server refuses.
    pub fn prepare(&mut self, name: &str, statement: &str) -> Result<()> {
        self.add(b"P", format!("{name}\0{statement}\0\0\0").as_bytes());
        self.add(b"S", b"");
        self.exchange().map(drop).map_err(io("prepare a statement"))
    }

    /// Runs a statement in a transaction of its own. Returns the bytes of its rows.
    ///
    /// # Errors
    /// If the server refuses.
    pub fn execute(&mut self, name: &str, parameters: &[&str]) -> Result<usize> {
        // The four bytes are two numbers: no formats, and so many parameters.
        let mut bind = [b"\0", name.as_bytes(), b"\0", &length(parameters.len())].concat();
        for parameter in parameters {
            bind.extend(length(parameter.len()));
            bind.extend(parameter.as_bytes());
        }
        bind.extend([0, 0]);
        self.add(b"B", &bind);
        self.add(b"E", &[0; 5]);
        self.add(b"S", b"");
        self.exchange().map_err(io("run a statement"))
    }

    /// Runs a statement once.
    ///
    /// # Errors
    /// If the server refuses.
    pub fn run(&mut self, statement: &str) -> Result<()> {
        self.prepare("", statement)?;
        self.execute("", &[]).map(drop)
    }

    /// The text of the last row, which has one column.
    pub fn last_value(&self) -> &[u8] {
        self.last_row.get(6..).unwrap_or_default()
    }

    fn add(&mut self, kind: &[u8], body: &[u8]) {
        for part in [kind, &length(4 + body.len()), body] {
            self.unsent.extend(part);
        }
    }

    /// Sends all, and reads until the server is ready again.
    fn exchange(&mut self) -> io::Result<usize> {
        self.socket.get_mut().write_all(&std::mem::take(&mut self.unsent))?;
        let (mut head, mut body, mut row_bytes) = ([0; 5], Vec::new(), 0);
        loop {
            self.socket.read_exact(&mut head)?;
            let [kind, length @ ..] = head;
            body.resize(u32::from_be_bytes(length).saturating_sub(4) as usize, 0);
            self.socket.read_exact(&mut body)?;
            match kind {
                b'D' => {
                    row_bytes += body.len();
                    std::mem::swap(&mut body, &mut self.last_row);
                }
                b'E' => {
                    return Err(io::Error::other(
                        String::from_utf8_lossy(&body).replace('\0', " "),
                    ));
                }
                b'Z' => return Ok(row_bytes),
                _ => {}
            }
        }
    }
}
