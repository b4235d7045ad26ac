//! Who publishes the outbox.

use tercet_connect::Variables;
use tercet_outbox::debezium::Mode;

const PUBLISHER: &str = "OUTBOX_PUBLISHER";
/// The variable, for `--help`.
pub const HELP: &str = "\
Outbox (a variable only; see `tercet explain cdc`):
  OUTBOX_PUBLISHER: relay or debezium [default: relay]";

pub(crate) fn mode(variables: &Variables) -> Result<Mode, String> {
    let mode = variables.get(PUBLISHER).map(str::parse).transpose();
    mode.map(Option::unwrap_or_default)
        .map_err(|why| format!("{PUBLISHER}: {why}"))
}
