//! The console with `TERCET_SAGAS_URL` alone, on services of the SDK.

use reqwest::StatusCode;
use serde_json::json;
use tempfile::TempDir;
use tercet_testbed::eventually;
use uuid::Uuid;

use super::{
    Console, browser, http,
    onboarding::{PIVOT, Services},
    pages::HOSTILE,
};
use crate::fixture::{self, SOON};

/// Each saga by the id of its subject.
struct Scene {
    services: Services,
    /// Before the pivot.
    waiting: Uuid,
    /// The pivot's handler returns errors.
    failing: Uuid,
    /// A step after the pivot has refused.
    stuck: [Uuid; 2],
    /// The pivot has refused.
    compensated: Uuid,
    /// Waits, and is of a version that the orchestrator lacks.
    unknown: Uuid,
    logs: TempDir,
}

impl Scene {
    async fn new() -> Self {
        let services = Services::start().await;
        let onboard =
            |how: &str, step: &str| services.onboard(json!({ "text": HOSTILE, how: step }));
        let scene = Self {
            waiting: onboard("waits", "approve").await,
            failing: onboard("fails", PIVOT).await,
            stuck: [
                onboard("refuses", "send-mail").await,
                onboard("refuses", "send-mail").await,
            ],
            compensated: onboard("refuses", PIVOT).await,
            unknown: onboard("waits", "approve").await,
            logs: tempfile::tempdir().unwrap(),
            services,
        };
        for (subject, entry, detail) in [
            (scene.waiting, "WAITING", "APPROVAL"),
            (scene.failing, "STEP_ERROR", "403"),
            (scene.stuck[0], "STUCK", ""),
            (scene.stuck[1], "STUCK", ""),
            (scene.compensated, "COMPENSATED", ""),
            (scene.unknown, "WAITING", "APPROVAL"),
        ] {
            scene.logged(subject, entry, detail).await;
        }
        let of_another_version =
            sqlx::query("UPDATE sagas SET definition_version = 7 WHERE subject_id = $1");
        let of_another_version = of_another_version.bind(scene.unknown);
        (of_another_version.execute(scene.services.staff.db()).await).unwrap();
        scene
    }

    async fn logged(&self, subject: Uuid, entry: &str, detail: &str) {
        let staff = &self.services.staff;
        eventually(&format!("{subject} has {entry}"), SOON, async || {
            let saga = staff.saga(subject).await.ok()?;
            let mut lines = staff.timeline(&saga).await.ok()?.into_iter();
            lines.find(|line| line.entry == entry && line.detail.contains(detail))
        })
        .await;
    }

    async fn console(&self, name: &str, orchestrator_url: String) -> Console {
        let variables = vec![("TERCET_SAGAS_URL".to_owned(), orchestrator_url)];
        Console::with(variables, self.logs.path().join(name)).await
    }
}

/// A page's source.
struct Html(String);

impl Html {
    /// No page has markup from a text, or calls a subject an order.
    async fn of(response: reqwest::Response, expected: StatusCode) -> Self {
        let (status, html) = (response.status(), response.text().await.unwrap());
        assert_eq!(status, expected, "{html}");
        let (_, main) = html.split_once("<main").unwrap();
        let page = Self(main.to_lowercase());
        page.lacks(&["<img", "<script", "order", "card processor"]);
        Self(main.to_owned())
    }

    #[track_caller]
    fn has(&self, texts: &[&str]) -> &Self {
        let unescaped = self.unescaped();
        for text in texts {
            assert!(unescaped.contains(text), "no {text:?} in {}", self.0);
        }
        self
    }

    #[track_caller]
    fn lacks(&self, texts: &[&str]) -> &Self {
        for text in texts {
            assert!(!self.0.contains(text), "{text:?} in {}", self.0);
        }
        self
    }

    fn unescaped(&self) -> String {
        let entities = [
            ("&lt;", "<"),
            ("&gt;", ">"),
            ("&quot;", "\""),
            ("&#x27;", "'"),
            ("&#x2f;", "/"),
        ];
        let replace = |html: String, (entity, text): &(&str, &str)| html.replace(entity, text);
        entities.iter().fold(self.0.clone(), replace)
    }

    /// What is between `start` and the next `end`.
    #[track_caller]
    fn part(&self, start: &str, end: &str) -> Self {
        self.has(&[start]);
        let (_, rest) = self.0.split_once(start).unwrap();
        Self(rest.split_once(end).unwrap().0.to_owned())
    }

    fn lane(&self, name: &str) -> Self {
        self.part(&format!("<strong>{name}</strong>"), "</div>")
    }

    fn table(&self, name: &str) -> Self {
        self.part(&format!("<table aria-label=\"{name}"), "</table>")
    }
}

impl Console {
    async fn answer(&self, path: &str, expected: StatusCode) -> Html {
        let response = http().get(format!("{}{path}", self.url)).send().await;
        Html::of(response.unwrap(), expected).await
    }

    async fn page(&self, path: &str) -> Html {
        self.answer(path, StatusCode::OK).await
    }

    async fn saga(&self, id: Uuid) -> Html {
        self.page(&format!("/sagas/{id}")).await
    }

    /// Opens the preview, sends its form with the confirmation that it asks for, and returns the preview.
    async fn act(&self, action: &str, id: Uuid, value: &str) -> Html {
        let path = format!("/actions/{action}");
        let preview = self.page(&format!("{path}?id={id}&value={value}")).await;
        let seen = preview.part("name=\"seen\" value=\"", "\"").unescaped();
        let asks = preview.0.contains("To confirm");
        let confirmation = asks.then(|| preview.part("type <code>", "<").unescaped());
        let body = format!(
            "id={id}&value={value}&seen={seen}&confirmation={}&actor=ann&reason=checked",
            confirmation.unwrap_or_default()
        );
        let post = http().post(format!("{}{path}", self.url)).body(body);
        let response = post.header("sec-fetch-site", "same-origin").send().await;
        let response = response.unwrap();
        let (status, html) = (response.status(), response.text().await.unwrap());
        assert_eq!(status, StatusCode::SEE_OTHER, "{html}");
        preview
    }
}

#[test]
fn own_saga_has_pictures_results_and_the_possible_actions() {
    fixture::run(async {
        let scene = Scene::new().await;
        let console = scene.console("current", scene.services.staff.url()).await;
        shows_pictures(&console, &scene).await;
        shows_hostile_texts_as_text(&console, &scene).await;
        shows_unknown_version_from_its_timeline(&console, &scene).await;
        lists_by_subject_kind_and_version(&console, &scene).await;
        finds_every_id(&console, &scene).await;
        offers_only_possible_actions(&console, &scene).await;
        skips_and_closes(&console, &scene).await;
        skips_an_undo(&console, &scene).await;
        scene.services.stop().await;
    });
}

async fn shows_pictures(console: &Console, scene: &Scene) {
    let page = console.saga(scene.waiting).await;
    page.has(&[
        "The onboarding saga waits at approve for APPROVAL.",
        "create-contact: done; its undo: if needed. approve: running; its undo: if needed.",
        &format!("{PIVOT}, the pivot: to come. send-mail: to come. send-gift: to come. activate: to come."),
    ]);
    page.lane("orchestrator").has(&["saga onboarding"]);
    page.lane("crm")
        .has(&["create-contact"])
        .lacks(&["approve"]);
    page.lane("office").has(&["approve", "waits for APPROVAL"]);

    let page = console.saga(scene.compensated).await;
    page.has(&[
        "create-contact: done; its undo: done.",
        "the pivot: refused. send-mail: not run.",
    ]);
    page.lane("crm").has(&["undo create-contact"]);
}

async fn shows_hostile_texts_as_text(console: &Console, scene: &Scene) {
    let as_json = |text: String| json!(text).to_string();
    let refusal = format!("NOT_ALLOWED: no {HOSTILE}");
    let page = console.saga(scene.stuck[0]).await;
    page.part("<h2>Data", "</pre>")
        .has(&[&as_json(HOSTILE.to_owned())]);
    page.table("Results")
        .has(&["create-contact", &as_json(format!("result {HOSTILE}"))]);
    page.part("<dt>Stuck reason", "</dd>").has(&[&refusal]);
    page.part("class=\"lead\"", "</p>")
        .has(&["STUCK at send-mail", &refusal]);
    page.part("What to do", "</section>")
        .has(&["tercet saga skip"]);

    let page = console.saga(scene.compensated).await;
    page.part("<dt>Compensation reason", "</dd>")
        .has(&[&refusal]);

    let error = format!("403 {HOSTILE}");
    console
        .saga(scene.failing)
        .await
        .table("Results")
        .has(&[PIVOT, &error]);
    let retry = format!("/actions/retry-saga?id={}", scene.failing);
    console.page(&retry).await.has(&[&error]);
}

async fn shows_unknown_version_from_its_timeline(console: &Console, scene: &Scene) {
    let page = console.saga(scene.unknown).await;
    page.has(&[
        "definition 7",
        "create-contact: done. approve: ",
        "<h2>Data",
        "lacks this version",
    ]);
    page.has(&["only the steps in the timeline"])
        .lacks(&["send-mail", "compensate-saga"]);
    page.lane("participants")
        .has(&["create-contact", "approve"]);
    page.table("Results").has(&["create-contact"]);
}

async fn lists_by_subject_kind_and_version(console: &Console, scene: &Scene) {
    let (waiting, unknown) = (scene.waiting.to_string(), scene.unknown.to_string());
    let page = console.page("/sagas").await;
    page.table("Sagas")
        .has(&[&waiting, &unknown, "onboarding", "version 7"]);
    for (version, live) in [(1, 4), (7, 1)] {
        let row = page.part(&format!("onboarding, version {version}"), "</tr>");
        row.has(&[&format!("\"Not finished\">{live}<")]);
    }
    let sagas = async |query: &str| {
        console
            .page(&format!("/sagas?{query}"))
            .await
            .table("Sagas")
    };
    let of_version = sagas("kind=onboarding&definition-version=7").await;
    of_version.has(&[&unknown]).lacks(&[&waiting]);
    let of_subject = sagas(&format!("subject={waiting}")).await;
    of_subject.has(&[&waiting]).lacks(&[&unknown]);
    console
        .page("/sagas?kind=other")
        .await
        .has(&["No saga matches"]);
    for (query, problem) in [
        ("subject=%3Cimg", "must be a UUID"),
        ("definition-version=%3Cimg", "invalid value"),
    ] {
        let path = format!("/sagas?{query}");
        let page = console.answer(&path, StatusCode::BAD_REQUEST).await;
        page.has(&[problem, "aria-label=\"Filter\""]);
    }
}

async fn finds_every_id(console: &Console, scene: &Scene) {
    let saga = scene.services.staff.saga(scene.waiting).await.unwrap();
    let (subject, saga_id) = (saga.subject_id.to_string(), saga.saga_id.to_string());
    for id in [&subject, &saga_id, &saga.command_id.unwrap()] {
        let search = http().get(format!("{}/search?q={id}", console.url));
        let response = search.send().await.unwrap();
        let path = response.headers()["location"].to_str().unwrap();
        console.page(path).await.has(&[&subject, &saga_id]);
    }
    console
        .answer("/search?q=%3Cimg", StatusCode::BAD_REQUEST)
        .await;
    let nobody = format!("/sagas/{}", Uuid::now_v7());
    console.answer(&nobody, StatusCode::NOT_FOUND).await;
}

async fn offers_only_possible_actions(console: &Console, scene: &Scene) {
    let actions = [
        ("compensate-saga", "", "Compensate…"),
        ("skip-step", "", "Skip the step…"),
        ("close-saga", "done", "Close as done…"),
        ("close-saga", "undone", "Close as undone…"),
    ];
    for (id, offered) in [
        (scene.waiting, [true, false, false, false]),
        (scene.stuck[0], [false, true, true, false]),
        (scene.compensated, [false; 4]),
        (scene.unknown, [false; 4]),
    ] {
        let page = console.saga(id).await;
        for ((action, value, button), is_offered) in actions.into_iter().zip(offered) {
            let preview = format!("/actions/{action}?id={id}&value={value}");
            let has_form = console.page(&preview).await.0.contains("<form");
            let found = (page.0.contains(button), has_form);
            assert_eq!(found, (is_offered, is_offered), "{button} {}", page.0);
        }
    }
    // Whether it is stuck yet depends on the time, so Close may be offered.
    let at_pivot = console.saga(scene.failing).await;
    at_pivot
        .has(&["has reached its pivot"])
        .lacks(&["Compensate…", "Skip the step…"]);
}

async fn skips_and_closes(console: &Console, scene: &Scene) {
    let [skipped, closed] = scene.stuck;
    console.act("skip-step", skipped, "").await;
    scene.logged(skipped, "COMPLETED", "").await;
    let page = console.saga(skipped).await;
    page.has(&["send-mail: skipped. send-gift: done. activate: done."]);
    page.lane("crm").has(&["skipped"]);
    page.table("Operators").has(&["ann", "checked"]);

    let preview = console.act("close-saga", closed, "done").await;
    preview.has(&["will not run: send-mail, send-gift."]);
    let page = console.saga(closed).await;
    page.has(&["send-mail: closed. send-gift: not run. activate: done."]);
}

async fn skips_an_undo(console: &Console, scene: &Scene) {
    let data = json!({ "text": HOSTILE, "refuses": PIVOT, "bad_undo": true });
    let subject = scene.services.onboard(data).await;
    scene.logged(subject, "STUCK", "").await;
    console.saga(subject).await.has(&["Skip the undo…"]);
    let preview = console.act("skip-step", subject, "").await;
    preview.has(&["Leaves out the undo of approve"]);
    scene.logged(subject, "COMPENSATED", "").await;
    let page = console.saga(subject).await;
    page.has(&["create-contact: done; its undo: done. approve: done; its undo: skipped."]);
}

#[test]
#[ignore = "needs browser: make test-all"]
fn own_saga_works_in_chromium() {
    let browser = browser();
    fixture::run(async {
        let scene = Scene::new().await;
        let console = scene.console("current", scene.services.staff.url()).await;
        let ids = json!({
            "hostile": HOSTILE, "actor": "ann", "reason": HOSTILE, "stuck": scene.stuck,
            "failing": scene.failing, "compensated": scene.compensated, "unknown": scene.unknown,
        });
        for command in console.browse(&browser, "own_saga.js", ids).await {
            super::pages::assert_parses(&command);
        }
        scene.services.stop().await;
    });
}
