//! PostgreSQL with TLS, passwords, and an administrator's settings.

use std::{
    fs,
    os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown},
    path::PathBuf,
};

use futures::future::join_all;
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use tercet_harness::stack::Part;
use tercet_testbed::{
    eventually,
    local::{LocalPostgres, PostgresOptions},
    postgres::address_of,
};
use tokio::{
    io::copy_bidirectional,
    net::{TcpListener, TcpStream},
    task::JoinSet,
};

use super::{
    files::{Files, WRONG},
    scene::{BASKET, ORDER},
};
use crate::fixture::{self, Fixture, SOON};

const URL: &str = "ORDER_DATABASE_URL";
const PASSWORD_OVER_TLS: &str = "hostssl all order_service all scram-sha-256";

#[test]
#[ignore = "slow: make test-all"]
fn certificates_are_checked_as_sslmode_says() {
    fixture::run(async {
        let (server, mut fixture) = Server::start("pg-tls").await;
        let (files, plain) = (
            Files::new(),
            fixture.stack.databases().order.service_url.clone(),
        );
        let plain = plain.split('?').next().unwrap();
        let url = |mode| format!("{plain}?sslmode={mode}&sslrootcert={}", files.pem("ca"));
        fixture.restart_with(ORDER, &[(URL, url("require"))]).await;
        fixture
            .logs(
                ORDER,
                "does not support TLS; check sslmode in ORDER_DATABASE_URL",
            )
            .await;

        let cases = [
            ("require", "sslrootcert"),
            ("verify-ca", "the host"),
            ("verify-full", "the host"),
        ];
        for ((name, words), (mode, check)) in WRONG.into_iter().zip(cases) {
            server.secure(&files, name, PASSWORD_OVER_TLS).await;
            fixture.restart_with(ORDER, &[(URL, url(mode))]).await;
            fixture
                .logs(ORDER, &format!("{words} {check} in {URL}"))
                .await;
        }
        // These do not check the host name.
        let unverified =
            ["allow", "prefer", "require"].map(|mode| format!("{plain}?sslmode={mode}"));
        for url in unverified.into_iter().chain([url("verify-ca")]) {
            fixture.restart_with(ORDER, &[(URL, url)]).await;
            fixture.logs(ORDER, "serving").await;
        }
        fixture.restart_with(ORDER, &[(URL, url("disable"))]).await;
        fixture
            .logs(ORDER, "no encryption; check user, sslmode")
            .await;

        server
            .secure(&files, "server", "hostssl all order_service all cert")
            .await;
        fixture
            .restart_with(ORDER, &[(URL, url("verify-full"))])
            .await;
        fixture
            .logs(
                ORDER,
                "valid client certificate; check user, sslmode and sslcert",
            )
            .await;
        let client = files.client("order_service");
        let url = format!("{}&sslcert={client}&sslkey={client}", url("verify-full"));
        fixture.restart_with(ORDER, &[(URL, &url)]).await;
        fixture.confirms_an_order().await;
        let (exit, output) = fixture.tercet("audit", &[(URL, &url)]).await;
        assert_eq!(exit, 0, "{output}");
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn named_ca_is_verified_without_any_sslmode() {
    fixture::run(async {
        let ((server, mut fixture), files) = (Server::start("pg-ca").await, Files::new());
        let url = fixture.stack.databases().order.service_url.clone();
        let (plain, ca) = (url.split('?').next().unwrap().to_owned(), files.pem("ca"));
        let in_url = [
            (URL, format!("{plain}?sslrootcert={ca}")),
            ("PGSSLROOTCERT", String::new()),
        ];
        let in_variable = [(URL, plain), ("PGSSLROOTCERT", ca)];
        let list = format!("outbox list --database-url {}", in_variable[0].1);
        let (exit, output) = fixture.tercet(&list, &in_variable).await;
        assert!(
            exit != 0 && output.contains("does not support TLS"),
            "{output}"
        );

        for (name, words) in WRONG {
            server.secure(&files, name, PASSWORD_OVER_TLS).await;
            for variables in [&in_url, &in_variable] {
                fixture.restart_with(ORDER, variables).await;
                fixture.logs(ORDER, words).await;
            }
            let (exit, output) = fixture.tercet(&list, &in_variable).await;
            assert!(exit != 0 && output.contains(words), "{name}: {output}");
        }
        server.secure(&files, "server", PASSWORD_OVER_TLS).await;
        fixture.restart_with(ORDER, &in_variable).await;
        fixture.confirms_an_order().await;
        let (exit, output) = fixture.tercet(&list, &in_variable).await;
        assert_eq!(exit, 0, "{output}");
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn rotated_password_reaches_every_connection_without_restart() {
    fixture::run(async {
        let ((server, mut fixture), files) = (Server::start("pg-password").await, Files::new());
        server.secure(&files, "server", PASSWORD_OVER_TLS).await;
        let database = fixture.stack.databases().order.clone();
        let address = format!("{}/{}", address_of(server.0.url()), database.name);
        let rotate = |password| {
            files.write(
                "database-url",
                &format!("postgres://order_service:{password}@{address}\n"),
            )
        };
        files.write("migrate-url", database.owner_url.split('?').next().unwrap());
        let mut variables = files.example("PostgreSQL", &[]);
        variables.extend([URL, "ORDER_MIGRATE_URL"].map(|name| (name.to_owned(), String::new())));

        rotate("12/sesame");
        fixture.restart_with(ORDER, &variables).await;
        fixture.logs(ORDER, "write / as %2F").await;
        assert!(!fixture.log_of(ORDER).contains("sesame"));
        rotate("order_service");
        fixture.restart_with(ORDER, &variables).await;
        fixture.confirms_an_order().await;

        server
            .run("ALTER ROLE order_service PASSWORD 'sesame@:/ ä'")
            .await;
        server.run("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'order_service'").await;
        assert_eq!(
            fixture
                .reports(ORDER, "check the password in ORDER_DATABASE_URL")
                .await,
            503
        );
        rotate("sesame@:%2F ä");
        fixture.confirms_an_order().await;
        assert!(!fixture.log_of(ORDER).contains("sesame"));
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn other_isolation_time_zone_and_connection_limit_work() {
    fixture::run(async {
        let (server, mut fixture) = Server::start("pg-settings").await;
        // Every transaction that decides something writes an event.
        let check = "ALTER TABLE outbox_events ADD CHECK (current_setting('transaction_isolation') = 'read committed')";
        for (service, pool) in fixture.pools.iter() {
            sqlx::query(check).execute(pool).await.unwrap();
            for setting in [
                "SET default_transaction_isolation = serializable",
                "SET timezone = 'Pacific/Kiritimati'",
                "CONNECTION LIMIT 14",
            ] {
                server
                    .run(&format!("ALTER ROLE {service}_service {setting}"))
                    .await;
            }
        }
        for part in fixture::participants_then_order() {
            fixture.stack.restart(part).await.unwrap();
        }
        fixture
            .logs(Part::Payment, "pool reduced to fit the CONNECTION LIMIT")
            .await;
        join_all((0..30).map(|_| fixture.api.place("pm_card_visa", &BASKET))).await;
        fixture.all_ended(SOON).await;
        fixture.confirms_an_order().await;
        let are_times_right = "SELECT bool_and(abs(extract(epoch FROM
            (payload->>'occurredAt')::timestamptz - created_at)) < 60) FROM outbox_events";
        for (service, pool) in fixture.pools.iter() {
            assert!(
                sqlx::query_scalar::<_, bool>(are_times_right)
                    .fetch_one(pool)
                    .await
                    .unwrap(),
                "{service}"
            );
        }
        fixture.close().await;
    });
}

/// What changes the text that a client reads, or the meaning of the text that it sends.
const UNUSUAL_SETTINGS: &str = "array_nulls = off
    backslash_quote = off
    bytea_output = escape
    client_encoding = LATIN1
    client_min_messages = debug1
    datestyle = 'German, DMY'
    default_transaction_deferrable = on
    extra_float_digits = -10
    intervalstyle = iso_8601
    quote_all_identifiers = on
    row_security = off
    standard_conforming_strings = off
    timezone_abbreviations = 'India'
    transform_null_equals = on
    xmlbinary = hex\n";

#[test]
#[ignore = "slow: make test-all"]
fn migrations_orders_and_tools_work_with_unusual_server_settings() {
    fixture::run(async {
        let server = Server::empty().await;
        server.configure(UNUSUAL_SETTINGS).await;
        assert_eq!(server.read("SHOW bytea_output").await, "escape");
        let fixture = server.shop("pg-unusual").await;
        fixture.confirms_an_order().await;
        let order = fixture.api.place("pm_card_visa", &BASKET).await;
        fixture.api.ended(&order.order_id).await;
        fixture.api.cancel(&order.order_id).await.unwrap();
        fixture.all_ended(SOON).await;
        let why = format!("why {}", order.order_id);
        for line in [
            &why,
            "saga list",
            "payment list",
            "outbox list",
            "doctor --for running",
        ] {
            let (exit, output) = fixture.tercet(line, &[("", ""); 0]).await;
            assert_eq!(exit, 0, "tercet {line}: {output}");
        }
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn ipv6_address_in_a_database_url_works() {
    fixture::run(async {
        let Ok(listener) = TcpListener::bind("[::1]:0").await else {
            return fixture::print_line("skipped: this machine has no IPv6");
        };
        let (_server, mut fixture) = Server::start("pg-ipv6").await;
        let url = &fixture.stack.databases().order.service_url;
        let ipv4 = address_of(url);
        let variables = [(
            URL,
            url.replace(&ipv4, &listener.local_addr().unwrap().to_string()),
        )];
        assert!(variables[0].1.contains("@[::1]:"));
        let mut forwarder = JoinSet::new();
        forwarder.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((mut client, _)) = listener.accept().await {
                let mut server = TcpStream::connect(&ipv4).await.unwrap();
                connections
                    .spawn(async move { copy_bidirectional(&mut client, &mut server).await });
            }
        });
        fixture.restart_with(ORDER, &variables).await;
        fixture.confirms_an_order().await;
        let (exit, output) = fixture.tercet("doctor --for running", &variables).await;
        assert_eq!(exit, 0, "{output}");
        fixture.close().await;
    });
}

/// A private server: roles and TLS are settings of the whole cluster.
struct Server(LocalPostgres);

impl Server {
    async fn start(name: &str) -> (Self, Fixture) {
        let server = Self::empty().await;
        let fixture = server.shop(name).await;
        (server, fixture)
    }

    async fn empty() -> Self {
        Self(
            LocalPostgres::start(PostgresOptions::default())
                .await
                .unwrap(),
        )
    }

    async fn shop(&self, name: &str) -> Fixture {
        Fixture::start(name, |mut options| {
            self.0.url().clone_into(&mut options.postgres_url);
            options
        })
        .await
    }

    /// Presents this certificate, and admits `order_service` by this line of `pg_hba.conf` only.
    async fn secure(&self, files: &Files, certificate: &str, rule: &str) {
        let data = PathBuf::from(self.read("SHOW data_directory").await);
        let key = data.join("server.key");
        fs::copy(files.pem(certificate), &key).unwrap();
        fs::copy(files.pem("ca"), data.join("ca.pem")).unwrap();
        fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).unwrap();
        chown(&key, Some(data.metadata().unwrap().uid()), None).unwrap();
        let rules =
            format!("{rule}\nhost all order_service all reject\nhost all all all password\n");
        fs::write(data.join("pg_hba.conf"), rules).unwrap();
        let settings = "ssl = on\nssl_cert_file = 'server.key'\nssl_ca_file = 'ca.pem'\n";
        self.configure(settings).await;
    }

    async fn configure(&self, settings: &str) {
        let data = PathBuf::from(self.read("SHOW data_directory").await);
        fs::write(data.join("postgresql.auto.conf"), settings).unwrap();
        let loaded = async || self.read("SELECT pg_conf_load_time()::text").await;
        let before = loaded().await;
        self.run("SELECT pg_reload_conf()").await;
        eventually("PostgreSQL has reloaded", SOON, async || {
            (loaded().await != before).then_some(())
        })
        .await;
    }

    async fn run(&self, sql: &str) {
        let mut connection = PgConnection::connect(self.0.url()).await.unwrap();
        sqlx::raw_sql(AssertSqlSafe(sql))
            .execute(&mut connection)
            .await
            .unwrap();
    }

    async fn read(&self, sql: &'static str) -> String {
        let mut connection = PgConnection::connect(self.0.url()).await.unwrap();
        sqlx::query_scalar(sql)
            .fetch_one(&mut connection)
            .await
            .unwrap()
    }
}
