//! `released_commands.sh`: commands, variables and JSON fields as scripts used them with the first
//! release.

use std::{env, ffi::OsString, net::SocketAddr};

use tercet_testbed::local::free_port;
use tokio::process::Command;

use crate::{
    fixture::{self, Fixture, program},
    layers::root,
};

#[test]
fn scripts_of_the_first_release_still_work() {
    fixture::run(async {
        let fixture = Fixture::start("released", |options| options).await;
        fixture.api.offer("E2E-RELEASED", 10).await;
        let closed = SocketAddr::from(([127, 0, 0, 1], free_port()));
        let programs = program("").into_os_string();
        let path = [programs, env::var_os("PATH").unwrap()].join(&OsString::from(":"));
        let script = Command::new(root().join("scripts/released_commands.sh"))
            .env("PATH", path)
            .envs(fixture.stack.endpoints())
            .envs(fixture.service_urls())
            .env("CLOSED_ADDRESS", closed.to_string())
            .kill_on_drop(true)
            .status()
            .await;
        assert!(script.unwrap().success());
        fixture.close().await;
    });
}
