//! Without a running system, the audit names every server immediately, with the address it tried
//! and the variable that sets it.

use tercet_order_model::Service;
use tokio::process::Command;

use crate::fixture::{self, program};

#[test]
fn unreachable_servers_are_named_with_their_variables() {
    fixture::run(async {
        let closed_port = "127.0.0.1:1";
        let mut variables = Service::ALL.map(|it| it.variable("DATABASE_URL")).to_vec();
        variables.extend(["PAYMENT_GATEWAY_URL", "KAFKA_BROKERS"].map(str::to_owned));
        let mut audit = Command::new(program("tercet"));
        audit.arg("audit").env_remove("TERCET_OUTPUT");
        for variable in &variables {
            let scheme = match variable.as_str() {
                "KAFKA_BROKERS" => "",
                "PAYMENT_GATEWAY_URL" => "http://",
                _ => "postgres://",
            };
            audit.env(variable, format!("{scheme}{closed_port}"));
        }
        let output = audit.output().await.unwrap();
        let printed = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(5), "{printed}");
        for variable in &variables {
            let expected = format!("{closed_port}: connection refused ({variable})");
            assert!(
                printed.contains(&expected),
                "{expected:?} is not in {printed}"
            );
        }
        assert!(printed.contains("next: "), "{printed}");
    });
}
