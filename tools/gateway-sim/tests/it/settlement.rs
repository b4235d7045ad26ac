//! The settlement report: one line per charge or refund, with decimal amounts.

use crate::client::Sim;

#[tokio::test]
async fn report_lists_each_charge_and_refund_once() {
    let sim = Sim::start().await;
    let empty = sim.text("/sim/settlement").await;
    assert_eq!(empty.lines().count(), 1, "only the headings");

    sim.intent("only-created", "pm_card_visa").await;
    let refunded = sim.charged("p1", "pm_card_visa").await;
    for (currency, payment) in [("jpy", "p2"), ("bhd", "p3")] {
        let id = sim.intent_in(currency, payment, "pm_card_visa").await;
        sim.confirmed(id, payment).await;
    }
    let form = [
        ("payment_intent", refunded.as_str()),
        ("amount", "250"),
        ("metadata[refund_id]", "r1"),
    ];
    sim.post("/v1/refunds", "p1", &form).await;

    let report = sim.text("/sim/settlement").await;
    let mut lines = report
        .lines()
        .map(|line| line.split(',').collect::<Vec<_>>());
    let headings = lines.next().unwrap();
    let at = |name: &str| headings.iter().position(|it| *it == name).unwrap();
    let columns = [
        "reporting_category",
        "currency",
        "gross",
        "payment_metadata[payment_id]",
        "refund_metadata[refund_id]",
    ];
    let mut amounts: Vec<_> = lines
        .map(|line| columns.map(|name| line[at(name)]))
        .collect();
    amounts.sort_unstable();
    assert_eq!(
        amounts,
        [
            ["charge", "bhd", "1.000", "p3", ""],
            ["charge", "eur", "10.00", "p1", ""],
            ["charge", "jpy", "1000", "p2", ""],
            ["refund", "eur", "-2.50", "p1", "r1"],
        ]
    );
    let before = sim.text("/sim/settlement?interval_end=1000").await;
    assert_eq!(before, empty, "nothing was charged in 1970");
}

#[tokio::test]
async fn report_lists_failed_refunds_and_won_disputes_twice() {
    let sim = Sim::start().await;
    let intent = sim.charged("p1", "pm_card_visa").await;
    let form = [("payment_intent", intent.as_str()), ("amount", "250")];
    sim.post("/v1/refunds", "p1", &form).await;
    sim.post("/sim/fail_refunds/p1", "1", &[]).await;
    sim.post("/sim/dispute/p1?status=won&amount=700", "2", &[])
        .await;
    let report = sim.text("/sim/settlement").await;
    for line in [
        "-2.50,refund,",
        ",2.50,refund_failure,",
        "-7.00,dispute,",
        ",7.00,dispute_reversal,",
    ] {
        assert_eq!(report.matches(line).count(), 1, "{line}: {report}");
    }
}
