//! What the slow end-to-end tests are about. Each runs the whole system, so its dependencies do not show that.

use std::path::Path;

pub(crate) const MODULES: &str = "e2e/tests/it";

/// Each module that has slow tests, and the files and folders whose changes are most likely to break them.
#[rustfmt::skip]
const SUBJECTS: &[(&str, &[&str])] = &[
    ("after_sale", &["services/order/src/domain/after_sale", "services/order/src/saga/after_sale/returns.rs", "services/payment/src/app/after_sale/refund_return.rs", "services/inventory/src/app/after_sale/restock_lines.rs"]),
    ("age", &["migrations", "services/order/src/store", "services/payment/src/store", "services/inventory/src/store", "libs/saga-postgres", "libs/sdk"]),
    ("archive", &["tools/operator/src/archive", "migrations", "services/shared/model"]),
    ("audit", &["tools/inspect/src/audit", "tools/inspect/src/records", "tools/processor"]),
    ("bad_input", &["proto", "services/order/src/grpc", "services/payment/src/grpc", "services/inventory/src/grpc"]),
    ("broker_outage", &["libs/outbox", "libs/inbox"]),
    ("cancel_timing", &["services/order/src/app/cancel_order.rs", "services/order/src/saga"]),
    ("card_processor", &["services/payment", "tools/gateway-sim"]),
    ("catalogue", &["services/order/src/app/back_office/catalogue", "services/order/src/domain/back_office/catalogue.rs", "services/order/src/store/back_office/catalogue.rs", "services/order/src/grpc/back_office/catalogue.rs", "tools/operator/src/catalogue", "tools/spreadsheet"]),
    ("checkout", &["services/order/src/saga", "services/payment/src/app"]),
    ("circuit_breaker", &["libs/saga-postgres", "libs/service-kit"]),
    ("commits", &["libs/internal/batching", "libs/internal/statements", "libs/participant", "libs/saga-postgres"]),
    ("connect", &["libs/connect", "libs/service-kit", "proto/src/access.rs", "migrations/roles.sql", "migrations/setup.sql"]),
    ("console", &["tools/console", "tools/client", "services/shared/admin", "e2e/browser", "scripts/drill.sh"]),
    ("database_trouble", &["libs/inbox", "libs/service-kit"]),
    ("dead_letters", &["libs/inbox", "services/order/src/app/back_office/dead_letters.rs", "services/order/src/grpc/back_office/dead_letters.rs"]),
    ("debezium", &["libs/outbox", "tools/inspect/src/debezium.rs", "tools/operator/src/commands/connector.rs"]),
    ("demo", &["tools/harness/src/demo", "tools/stack"]),
    ("demo_keep", &["tools/harness", "tools/stack", "README.md", "docs/getting-started.md"]),
    ("doctor", &["tools/inspect/src/doctor", "tools/inspect/src/health", "libs/internal/postgres-check", "libs/service-kit/src/database", "libs/internal/statements"]),
    ("examples", &["libs"]),
    ("graceful_shutdown", &["libs/service-kit", "services/order/src/inbox.rs", "services/order/src/startup"]),
    ("installations", &["libs/connect/src/kafka", "libs/service-kit/src/installation", "libs/service-kit/src/installation.rs", "services/shared/admin/src/installation.rs", "services/shared/admin/src/lost_events.rs", "services/shared/model/src/server.rs", "services/shared/model/src/detach.rs", "services/shared/model/src/installation.rs", "tools/recover"]),
    ("json", &["libs/service-kit/src/server/json", "proto", "e2e/clients", "e2e/schemathesis"]),
    ("kill", &["services", "libs"]),
    ("load", &["tools/harness/src/load", "migrations"]),
    ("logs_and_metrics", &["libs/internal/telemetry", "docs/operate/observability.md"]),
    ("lost_replies", &["libs/saga-postgres", "libs/command-guard", "libs/inbox"]),
    ("manual", &["libs/README.md", "libs/sdk/README.md", "Cargo.toml"]),
    ("mixed", &["services", "tools/gateway-sim"]),
    ("nginx", &["libs/internal/grpc-status", "libs/service-kit/src/client", "libs/service-kit/src/client.rs", "tools/client/src/remote"]),
    ("observability", &["observability", "deploy/helm/tercet/files", "libs/internal/telemetry"]),
    ("onboarding", &["examples/onboarding", "libs/sdk"]),
    ("order_history", &["services/order/src/app/back_office/history", "services/order/src/domain/back_office/history.rs", "services/order/src/store/back_office/history.rs", "services/order/src/store/back_office/activity.rs", "services/order/src/grpc/back_office/history.rs", "services/order/src/gateway/back_office/history.rs", "tools/operator/src/commands/tail.rs"]),
    ("own_outbox", &["libs/outbox", "libs/service-kit/src/relay.rs", "tools/operator/src/commands/outbox_relay.rs"]),
    ("participant_check", &["tools/participant-check", "examples/python-inventory", "libs/participant", "libs/internal/protocol"]),
    ("paused_service", &["libs/saga-postgres", "libs/command-guard"]),
    ("recover", &["tools/recover", "services/order/model", "services/payment/src/app/restore/mod.rs", "services/inventory/src/app/restore/mod.rs"]),
    ("recovery", &["libs/saga-postgres", "libs/inbox", "services/order/src/inbox.rs", "services/order/src/startup"]),
    ("refund_crash", &["services/payment/src/app"]),
    ("refused_calls", &["services/payment/src/gateway", "services/payment/src/app/attempt"]),
    ("retention", &["libs/outbox", "libs/inbox", "libs/idempotency", "libs/command-guard"]),
    ("rollback", &["migrations", "libs/service-kit/src/database", "libs/service-kit/src/database.rs"]),
    ("settlement", &["tools/reconcile", "migrations/payment", "tools/gateway-sim"]),
    ("startup_failures", &["libs/service-kit", "services/order/src/inbox.rs", "services/order/src/startup", "services/payment/src/startup.rs", "services/inventory/src/startup.rs"]),
    ("storefront", &["examples/storefront", "e2e/browser", "services/order/src/grpc"]),
    ("stripe", &["e2e/stripe-check", "services/payment/src/gateway", "tools/gateway-sim"]),
    ("tampering", &["tools/inspect/src/audit", "tools/inspect/src/records", "migrations"]),
    ("trace_shape", &["libs/internal/telemetry", "libs/participant", "services/order/src/saga"]),
    ("unresponsive_database", &["libs/internal/postgres-liveness", "libs/service-kit/src/database", "libs/service-kit/src/database.rs"]),
    ("why", &["tools/inspect/src/why", "tools/inspect/src/health"]),
    ("without_kafka", &["services/order/src/app/wake_sagas.rs", "services/payment/src/app/waits.rs", "libs/saga-postgres"]),
    ("wrong_urls", &["tools/recover", "tools/operator/src/archive", "tools/client/src/target.rs", "tools/inspect/src/same_database.rs", "services/shared/model", "migrations"]),
];

/// The module's own folder is a subject too. The tests and pages in another folder are not.
pub(crate) fn is_subject(file: &Path, module: &str) -> bool {
    let is_code = file.extension().is_some_and(|it| it != "md")
        && !file.iter().any(|it| it == "tests" || it == "tests.rs");
    let rows = SUBJECTS.iter().filter(|(name, _)| *name == module);
    let mut paths = rows.flat_map(|(_, paths)| paths.iter().map(Path::new));
    file.starts_with(Path::new(MODULES).join(module))
        || paths.any(|path| file == path || (is_code && file.starts_with(path)))
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeSet, fs, path::PathBuf};

    use super::*;

    const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

    fn entries(folder: &Path) -> Vec<PathBuf> {
        let entries = fs::read_dir(folder).unwrap();
        entries.map(|it| it.unwrap().path()).collect()
    }

    fn has_slow_tests(path: &Path) -> bool {
        if path.is_dir() {
            return entries(path).iter().any(|it| has_slow_tests(it));
        }
        fs::read_to_string(path).is_ok_and(|it| it.contains(crate::LATER))
    }

    #[test]
    fn exactly_the_modules_with_slow_tests_have_subjects() {
        let modules = entries(&Path::new(ROOT).join(MODULES));
        let slow = modules.iter().filter(|it| has_slow_tests(it));
        let slow: BTreeSet<&str> = slow.filter_map(|it| it.file_stem()?.to_str()).collect();
        let listed: BTreeSet<&str> = SUBJECTS.iter().map(|(module, _)| *module).collect();
        let wrong: Vec<_> = slow.symmetric_difference(&listed).collect();
        assert!(
            wrong.is_empty(),
            "add to or remove from SUBJECTS: {wrong:?}"
        );
    }

    #[test]
    fn every_subject_is_a_path_that_exists() {
        for (module, paths) in SUBJECTS {
            assert!(!paths.is_empty(), "{module} has no subject");
            for path in *paths {
                assert!(Path::new(ROOT).join(path).exists(), "{module}: {path}");
            }
        }
    }
}
