//! A server of plain HTTP that answers as a test says, in the place of a cloud's or of the target of a trigger.

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

/// It ends with the runtime of the test.
#[derive(Debug)]
pub struct Scripted {
    /// Where it listens.
    pub address: SocketAddr,
    requests: Arc<Mutex<Vec<String>>>,
}

impl Scripted {
    /// `answer` gets the head and the body of each request, and returns a status and a body of JSON.
    ///
    /// # Panics
    /// If no port is free.
    pub async fn start(answer: impl Fn(&str) -> (u16, String) + Send + Sync + 'static) -> Self {
        let answer = Arc::new(answer);
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
        let address = listener.local_addr().expect("it has one");
        let requests = Arc::<Mutex<Vec<String>>>::default();
        let seen = Arc::clone(&requests);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let (seen, answer) = (Arc::clone(&seen), Arc::clone(&answer));
                tokio::spawn(exchange(stream, move |request| {
                    seen.lock().unwrap_or_else(PoisonError::into_inner).push(request.to_owned());
                    answer(request)
                }));
            }
        });
        Self { address, requests }
    }

    /// The requests so far that have this text.
    pub fn requests_with(&self, text: &str) -> Vec<String> {
        let all = self.requests.lock().unwrap_or_else(PoisonError::into_inner);
        all.iter().filter(|request| request.contains(text)).cloned().collect()
    }
}

async fn exchange(stream: TcpStream, answer: impl FnOnce(&str) -> (u16, String)) -> io::Result<()> {
    let (mut stream, mut head) = (BufReader::new(stream), String::new());
    while stream.read_line(&mut head).await? > 2 {}
    let length = |line: &str| line.to_lowercase().strip_prefix("content-length: ")?.parse().ok();
    let mut body = vec![0; head.lines().find_map(length).unwrap_or(0)];
    stream.read_exact(&mut body).await?;
    let (status, body) = answer(&(head + &String::from_utf8_lossy(&body)));
    let headers = "connection: close\r\ncontent-type: application/json";
    let response =
        format!("HTTP/1.1 {status} -\r\n{headers}\r\ncontent-length: {}\r\n\r\n{body}", body.len());
    stream.write_all(response.as_bytes()).await
}
