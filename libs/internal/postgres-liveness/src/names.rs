//! The addresses that a server's name has resolved to.
//!
//! A lookup at the moment of an outage would be too late: after a failover the name has another address than the
//! connections that hang, and DNS may be down as well.

use std::{
    collections::BTreeMap,
    net::{IpAddr, ToSocketAddrs as _},
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError, Weak},
    thread,
    time::{Duration, Instant},
};

use crate::sockets;

const REFRESH_EVERY: Duration = Duration::from_secs(3);
const KEEP: Duration = Duration::from_hours(1);
const FIRST_LOOKUP_WAIT: Duration = Duration::from_secs(1);

/// All users of a name share its thread and its addresses.
static IN_USE: Mutex<Vec<Weak<Name>>> = Mutex::new(Vec::new());

/// A host name or an IP address. A name is resolved regularly until it is dropped.
#[derive(Debug, Default)]
pub(crate) struct Name {
    pub(crate) host: String,
    /// When each address was last seen. `None` until the first lookup has ended.
    seen: Mutex<Option<BTreeMap<IpAddr, Instant>>>,
    resolved: Condvar,
}

impl Name {
    pub(crate) fn track(host: &str) -> Arc<Self> {
        let mut in_use = lock(&IN_USE);
        in_use.retain(|name| name.strong_count() > 0);
        if let Some(name) = in_use
            .iter()
            .filter_map(Weak::upgrade)
            .find(|name| name.host == host)
        {
            return name;
        }
        let name = Arc::new(Self {
            host: host.to_owned(),
            ..Self::default()
        });
        if let Some(address) = parse_address(host) {
            name.record(&[address], Instant::now(), |_| false);
            return name;
        }
        // Not a task: there may be no runtime yet, and a lookup that hangs would delay the runtime's shutdown.
        let thread = thread::Builder::new().name("postgres-dns".to_owned());
        let shared = Arc::clone(&name);
        match thread.spawn(move || shared.refresh_while_used()) {
            Ok(_) => in_use.push(Arc::downgrade(&name)),
            Err(error) => tracing::error!(host, %error, "cannot start the DNS thread"),
        }
        name
    }

    fn refresh_while_used(self: Arc<Self>) {
        let weak = Arc::downgrade(&self);
        let mut next = Some(self);
        while let Some(name) = next {
            let found = (name.host.as_str(), 0)
                .to_socket_addrs()
                .into_iter()
                .flatten();
            let found: Vec<_> = found.map(|it| it.ip().to_canonical()).collect();
            name.record(&found, Instant::now(), sockets::is_connected);
            // The name is held meanwhile, so that short-lived users do not start a thread each.
            thread::sleep(REFRESH_EVERY);
            drop(name);
            next = weak.upgrade();
        }
    }

    /// An old address is kept while it has a connection, because a listener's connection lasts for days.
    fn record(&self, found: &[IpAddr], now: Instant, is_connected: impl Fn(IpAddr) -> bool) {
        let mut seen = lock(&self.seen);
        let seen = seen.get_or_insert_default();
        seen.extend(found.iter().map(|address| (*address, now)));
        seen.retain(|address, at| now.duration_since(*at) < KEEP || is_connected(*address));
        self.resolved.notify_all();
    }

    pub(crate) fn addresses(&self) -> Vec<IpAddr> {
        let (seen, _) = self
            .resolved
            .wait_timeout_while(lock(&self.seen), FIRST_LOOKUP_WAIT, |seen| seen.is_none())
            .unwrap_or_else(PoisonError::into_inner);
        seen.iter().flat_map(BTreeMap::keys).copied().collect()
    }
}

pub(crate) fn parse_address(host: &str) -> Option<IpAddr> {
    let address: IpAddr = host.trim_matches(['[', ']']).parse().ok()?;
    Some(address.to_canonical())
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_address_is_kept_for_an_hour_and_while_connected() {
        let [old, new] = [1, 2].map(|last| IpAddr::from([192, 0, 2, last]));
        let (name, start) = (Name::default(), Instant::now());
        name.record(&[old], start, |_| false);
        name.record(&[new], start + KEEP / 2, |_| false);
        assert_eq!(name.addresses(), [old, new]);
        name.record(&[], start + KEEP, |address| address == old);
        assert_eq!(name.addresses(), [old, new]);
        name.record(&[], start + KEEP, |_| false);
        assert_eq!(name.addresses(), [new]);
    }
}
