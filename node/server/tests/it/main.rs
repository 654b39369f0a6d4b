//! The client port and the admin port from outside: a real server on a free port, raw sockets.

mod admin;
mod bodies;
mod cluster;
mod declared;
mod embedded;
mod hostile;
mod lifetime;
mod lives;
mod metrics;
mod modes;
mod operate;
mod peer;
mod process;
mod replies;
mod scrub;
mod stop;
mod support;
mod undecodable;
