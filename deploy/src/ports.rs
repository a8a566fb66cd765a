//! Free loopback ports outside the system's ephemeral range. Within that range, an outgoing connection could take the port of a restarting process.

use std::net::{Ipv4Addr, TcpListener};
use std::sync::{Mutex, PoisonError};

const LOWEST: u16 = 15_000;
const COUNT: u16 = 15_000;

/// The next port to try. A port that was handed out stays taken, even before its process listens and while that process is down.
static NEXT: Mutex<Option<u16>> = Mutex::new(None);

/// Finds `count` free ports. This process repeats no port until it has handed out the whole range.
///
/// # Errors
/// The range has too few free ports.
pub fn free(count: usize) -> std::io::Result<Vec<u16>> {
    let mut next = NEXT.lock().unwrap_or_else(PoisonError::into_inner);
    let mut at = next.unwrap_or_else(|| rand::random_range(0..COUNT));
    let mut ports = Vec::with_capacity(count);
    for _ in 0..COUNT {
        if ports.len() == count {
            break;
        }
        let port = LOWEST + at;
        at = (at + 1) % COUNT;
        if TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok() {
            ports.push(port);
        }
    }
    *next = Some(at);
    if ports.len() < count {
        return Err(std::io::Error::new(std::io::ErrorKind::AddrInUse, "all ports from 15000 to 29999 are taken"));
    }
    Ok(ports)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_are_free_and_given_once() {
        let given: Vec<u16> = (0..10).flat_map(|_| free(20).unwrap()).collect();
        let different: std::collections::BTreeSet<_> = given.iter().collect();
        assert_eq!(different.len(), 200);
        // A process that another test starts has, until it runs its own program, whatever was open here at that moment: the sockets that
        // looked whether ports are free as well.
        let patience = std::time::Instant::now() + std::time::Duration::from_secs(10);
        for port in given {
            while let Err(error) = TcpListener::bind((Ipv4Addr::LOCALHOST, port)) {
                assert!(std::time::Instant::now() < patience, "{port}: {error}");
                std::thread::yield_now();
            }
        }
    }
}
