//! The addresses that a trigger may call.

use std::net::{IpAddr, Ipv6Addr};

use url::{Host, Url};

/// Where instances of EC2 get their credentials by IPv6.
const EC2_METADATA: Ipv6Addr = Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254);
/// Likewise pods of EKS.
const EKS_POD_IDENTITY: Ipv6Addr = Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x23);

/// Why an address is refused.
pub const REFUSED: &str = "link-local addresses are refused: clouds hand out credentials there";

/// Whether a trigger may connect to it.
pub fn is_allowed(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(address) => !address.is_link_local(),
        IpAddr::V6(address) => {
            !address.is_unicast_link_local() && ![EC2_METADATA, EKS_POD_IDENTITY].contains(&address)
        }
    }
}

/// A name is checked when it is looked up.
fn check_host<S>(host: &Host<S>) -> Result<(), &'static str> {
    let address = match host {
        Host::Domain(_) => return Ok(()),
        Host::Ipv4(address) => IpAddr::from(*address),
        Host::Ipv6(address) => IpAddr::from(*address),
    };
    if is_allowed(address) { Ok(()) } else { Err(REFUSED) }
}

pub(crate) fn url(text: &str) -> Result<Url, &'static str> {
    const FORM: &str = "must be a URL such as https://example.com/changes";
    let url =
        Url::parse(text).ok().filter(|it| matches!(it.scheme(), "http" | "https")).ok_or(FORM)?;
    check_host(&url.host().ok_or(FORM)?)?;
    if !url.username().is_empty() || url.password().is_some() {
        return Err("must have no user and no password: put them into a Secret");
    }
    Ok(url)
}

pub(crate) fn check_broker(text: &str) -> Result<(), &'static str> {
    const FORM: &str = "must be HOST:PORT";
    let (host, port) = text.rsplit_once(':').ok_or(FORM)?;
    port.parse::<u16>().map_err(|_| FORM)?;
    check_host(&Host::parse(host).ok().filter(|_| !host.contains(',')).ok_or(FORM)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_local_address_is_refused_however_it_is_written() {
        let hosts = [
            "169.254.169.254",
            "2852039166",
            "0xa9.0xfe.0.1",
            "[fe80::1]",
            "[::ffff:169.254.0.1]",
            "[fd00:ec2::254]",
        ];
        for host in hosts {
            assert_eq!(url(&format!("http://{host}/")), Err(REFUSED), "{host}");
            assert_eq!(check_broker(&format!("{host}:9092")), Err(REFUSED), "{host}");
        }
        for host in ["127.0.0.1", "10.0.0.1", "[::1]", "[fd00::1]", "shop.svc"] {
            assert!(
                url(&format!("http://{host}/")).is_ok()
                    && check_broker(&format!("{host}:9092")).is_ok(),
                "{host}"
            );
        }
        for text in ["file:///etc", "shop:8080", "http://a:b@shop/"] {
            assert!(url(text).is_err(), "{text}");
        }
    }
}
