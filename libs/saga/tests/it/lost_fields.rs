//! Stored data that a later release reads.

use serde::{Deserialize, Serialize};
use serde_json::json;
use tercet_saga::{Saga, Step, Verdict, lost_fields};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Payout {
    #[serde(alias = "account")]
    iban: Option<String>,
    #[serde(alias = "rates", skip_serializing_if = "Vec::is_empty")]
    parts: Vec<Payout>,
}

impl Saga for Payout {
    const NAME: &str = "payout";
    const DROPPED_FIELDS: &[&str] = &["fax", "parts.note"];
    type Data = Self;
    type Command = ();
    type Local = ();
    type Reply = Verdict;

    fn steps() -> Vec<Step<Self>> {
        Vec::new()
    }
}

#[test]
fn ignored_fields_are_named_once_with_their_path() {
    let stored =
        json!({ "payee": { "id": 1 }, "a/b~": false, "rates": [{ "fax": 1 }, { "fax": 2 }] });
    assert_eq!(
        lost_fields::<Payout>(&stored).unwrap(),
        ["a/b~", "payee", "rates.fax"]
    );
}

#[test]
fn aliased_dropped_null_and_unwritten_fields_are_not_lost() {
    let stored = json!({ "account": "DE1", "fax": 1, "payee": null, "parts": [{ "note": "", "parts": [] }] });
    assert!(lost_fields::<Payout>(&stored).unwrap().is_empty());
}

#[test]
fn field_of_another_type_is_an_error() {
    assert!(lost_fields::<Payout>(&json!({ "iban": 1 })).is_err());
}
