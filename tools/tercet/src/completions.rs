//! `tercet completions`: a script for a shell.

use clap_complete::Shell;
use serde_json::json;
use tercet_client::{screen::Screen, settings::Global};

pub(crate) fn print(shell: Shell, mut command: clap::Command, global: &Global, screen: &Screen) {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, "tercet", &mut script);
    let script = String::from_utf8_lossy(&script);
    // Not by TERCET_OUTPUT: a shell's profile may set it and load the script.
    if global.json {
        screen.data(&json!({ "shell": shell.to_string(), "script": script }).to_string());
    } else {
        screen.data(script.trim_end());
    }
}
