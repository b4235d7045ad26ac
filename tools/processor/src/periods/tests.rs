use std::{
    collections::HashMap,
    sync::{Arc, Mutex},
    time::Duration,
};

use axum::{Json, Router, extract::Query};
use clap::{Args as _, FromArgMatches as _};
use serde_json::json;
use tokio::net::TcpListener;

use super::*;
use crate::Rate;

#[derive(Debug, Default, Clone, Copy)]
struct Calls {
    all: usize,
    running: usize,
    most_at_once: usize,
}

/// Reads a list of objects with these times, which are newest first. An object's id is its position.
async fn read(times: Vec<i64>, period: Period) -> (Vec<usize>, Calls) {
    let (calls, times) = (Arc::new(Mutex::new(Calls::default())), Arc::new(times));
    let counted = Arc::clone(&calls);
    let page = async move |Query(query): Query<HashMap<String, i64>>| {
        {
            let mut calls = counted.lock().unwrap();
            (calls.all, calls.running) = (calls.all + 1, calls.running + 1);
            calls.most_at_once = calls.most_at_once.max(calls.running);
        }
        // The processor's latency.
        tokio::time::sleep(Duration::from_millis(20)).await;
        counted.lock().unwrap().running -= 1;
        let given = |name, default| query.get(name).copied().unwrap_or(default);
        let period = given("created[gte]", 0)..given("created[lt]", i64::MAX);
        let after = given("starting_after", -1);
        let mut listed = (0..)
            .zip(times.iter())
            .filter(|(id, time)| *id > after && period.contains(time))
            .map(|(id, time)| json!({"id": id.to_string(), "created": time}));
        let data: Vec<_> = listed.by_ref().take(100).collect();
        Json(json!({"data": data, "has_more": listed.next().is_some()}))
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    #[expect(clippy::disallowed_methods, reason = "the test aborts it")]
    let server = tokio::spawn(axum::serve(listener, Router::new().fallback(page)).into_future());

    let options = Rate::augment_args(clap::Command::new("audit"));
    let options = options.get_matches_from(["audit", "--gateway-rate", "1000"]);
    let rate = Rate::from_arg_matches(&options).unwrap();
    let api = Api::new(&url, "sk_test_1".into(), rate).unwrap();
    let objects = api.list_periods::<Value>("payment_intents", &[], period);
    let ids = objects.map_ok(|object| object["id"].as_str().unwrap().parse::<usize>().unwrap());
    let mut ids: Vec<usize> = ids.try_collect().await.unwrap();
    ids.sort_unstable();
    server.abort();
    (ids, *calls.lock().unwrap())
}

#[tokio::test]
async fn each_object_is_read_once_however_they_are_spread() {
    const NOW: i64 = 1_800_000_000;
    const COUNT: usize = 10_000;
    let ages: [fn(i64) -> i64; 5] = [
        |number| number * 60,
        |number| number / 7,
        |number| number / 450,
        |number| number * number,
        // Two days of sales, a year apart.
        |number| number / 3 + number / 5_000 * 31_000_000,
    ];
    for age in ages {
        let times: Vec<_> = (0..).take(COUNT).map(|number| NOW - age(number)).collect();
        let (ids, calls) = read(times.clone(), Period::default()).await;
        assert_eq!(ids, (0..COUNT).collect::<Vec<_>>());
        assert!(calls.all <= 125, "{calls:?} for 100 pages");
        assert!((2..=8).contains(&calls.most_at_once), "{calls:?}");

        let (start, end) = (times[6_000], times[1_000]);
        let wanted = (0..COUNT).filter(|id| (start..end).contains(&times[*id]));
        let wanted: Vec<_> = wanted.collect();
        let [start, end] = [start, end].map(Some);
        assert_eq!(read(times, Period { start, end }).await.0, wanted);
    }
}
