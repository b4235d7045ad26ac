//! One database is restored from a backup that is minutes old, and the others are not.

use tercet_inspect::models::model;
use tercet_order_model::Service;

use super::{MINUTES_AGO, Scene, audit, expect};
use crate::fixture::{Fixture, print_line};

/// Every service has forgotten events that it published. Those in [`ALL`] have lost exactly what is listed there.
pub(super) async fn is_found(service: Service, fixture: &Fixture, scene: &Scene) {
    let name = service.facts().name;
    let (exit, found) = audit(fixture, Some((name, MINUTES_AGO))).await;
    assert_eq!(exit, 1, "{service}");
    let key = model(service).key.pick("order", "payment", "reservation");
    let id = (
        "aggregate".to_owned(),
        scene.named(&format!("{{paid.{key}}}")),
    );
    let mut forgotten = found
        .iter()
        .filter(|it| it.promise == "PUBLISHED_IS_REMEMBERED");
    assert!(
        forgotten.any(|it| it.ids.contains(&id)),
        "{service}: {found:?}"
    );
    for past in ALL.iter().filter(|it| it.service == service) {
        expect(name, past.lost, found.iter(), scene);
    }
    print_line(&format!(
        "tampering: {} losses of the {service} database of minutes ago, each found",
        found.len()
    ));
}

/// A database, and what it no longer contains.
pub(super) struct OldBackup {
    service: Service,
    /// `PROMISE kind id`
    pub(super) lost: &'static [&'static str],
}

pub(super) const ALL: &[OldBackup] = &[
    OldBackup {
        service: Service::Order,
        lost: &[
            // The order service continues with this one and reaches the same result.
            "SAGA_ENDS_OR_IS_STUCK saga {on_its_way.saga}",
            "PUBLISHED_IS_REMEMBERED aggregate {on_its_way.order}",
            "CAPTURED_IS_CONFIRMED payment {paid.payment}",
            "PUBLISHED_IS_REMEMBERED aggregate {paid.order}",
            "PUBLISHED_IS_REMEMBERED aggregate {declined.order}",
        ],
    },
    OldBackup {
        service: Service::Payment,
        lost: &[
            "COMMANDS_ARE_DECIDED saga {on_its_way.saga}",
            "PUBLISHED_IS_REMEMBERED aggregate {on_its_way.payment}",
            "CAPTURED_IS_CONFIRMED payment {paid.payment}",
            "PUBLISHED_IS_REMEMBERED aggregate {paid.payment}",
            "PUBLISHED_IS_REMEMBERED aggregate {declined.payment}",
        ],
    },
    OldBackup {
        service: Service::Inventory,
        lost: &[
            "CONFIRMED_HAS_ITS_GOODS order {on_its_way.order}",
            "PUBLISHED_IS_REMEMBERED aggregate {on_its_way.reservation}",
            "CONFIRMED_HAS_ITS_GOODS order {paid.order}",
            "PUBLISHED_IS_REMEMBERED aggregate {paid.reservation}",
            "PUBLISHED_IS_REMEMBERED aggregate {declined.reservation}",
        ],
    },
];
