use std::time::Duration;

use tercet_service_kit::settings::{Stop, try_parse_from};

use crate::settings::Settings;

fn parse(arguments: &[&str]) -> Result<Settings, Vec<String>> {
    let arguments = ["order-service"].iter().chain(arguments);
    match try_parse_from(arguments, Settings::problems) {
        Ok(settings) => Ok(settings),
        Err(Stop::Wrong(wrong)) => Err(wrong.problems().to_vec()),
        Err(other) => panic!("{other:?}"),
    }
}

#[test]
fn defaults_are_valid_together() {
    let settings = parse(&[]).unwrap();
    assert!(!settings.reservation_is_short());
    assert!(!settings.seed_demo);
    let timing = settings.timing();
    assert_eq!(timing.before_pivot, Some(Duration::from_mins(8)));
    assert_eq!(timing.budgets["charge-payment"], Duration::from_mins(5));
}

#[test]
fn reservation_must_be_longer_than_reserve_and_charge_budgets() {
    let problems = parse(&["--reservation-ttl-seconds=330"]).unwrap_err();
    assert_eq!(problems.len(), 1);
    assert!(
        problems[0].contains("ORDER_RESERVATION_TTL_SECONDS"),
        "{problems:?}"
    );
    assert!(parse(&["--reservation-ttl-seconds=331"]).is_ok());
    let settings = parse(&["--reservation-ttl-seconds=5", "--allow-short-reservation"]).unwrap();
    assert!(settings.reservation_is_short());
}

#[test]
fn charge_budget_must_exceed_the_time_to_resolve_a_charge() {
    let problems = parse(&["--charge-budget-seconds=40"]).unwrap_err();
    assert!(problems[0].contains("ORDER_CHARGE_BUDGET_SECONDS"));
    assert!(parse(&["--charge-budget-seconds=41"]).is_ok());
    let short = ["--gateway-timeout-ms=1000", "--resolve-after-ms=300"];
    assert!(parse(&["--charge-budget-seconds=2", short[0], short[1]]).is_ok());
}

#[test]
fn all_invalid_settings_are_reported_together() {
    let problems = parse(&[
        "--grpc-addr=x",
        "--reservation-ttl-seconds=0",
        "--log-format=xml",
    ]);
    let problems = problems.unwrap_err();
    assert_eq!(problems.len(), 3, "{problems:#?}");
}

#[test]
fn participant_may_have_several_valid_urls() {
    assert!(parse(&["--payment-url=http://a:1, https://b:2"]).is_ok());
    for invalid in ["http://a:1,", "http://a:1,b:2"] {
        let problems = parse(&["--inventory-url", invalid]).unwrap_err();
        assert!(problems[0].contains("ORDER_INVENTORY_URL"), "{problems:?}");
    }
}

#[test]
fn consumer_group_depends_on_the_topic_prefix() {
    let group = |prefix| parse(&["--topic-prefix", prefix]).unwrap().consumer_group();
    assert_ne!(group("one"), group("two"));
}

#[test]
fn password_is_hidden_in_debug_output() {
    let settings = parse(&["--database-url=postgres://u:sesame@h/d"]).unwrap();
    assert!(!format!("{settings:?}").contains("sesame"));
}
