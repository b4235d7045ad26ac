//! What steps, undos and the starting program get to know.

use serde::{Deserialize, Serialize};
use tercet_sdk::{
    Action, Call, Failure, Local, Outcome, Result, Running, Step, Uuid, Value, json, sqlx,
};

use crate::office::undo_named;
use crate::office::{Office, office, quick, report, saga, until};

const PICK: Action<String, Car> = Action::new("office", "pick");
const HAND_OVER: Action<HandOver, String> = Action::new("office", "hand-over");

saga!(Rent, version 1,
    Step::compensatable("pick", |it: &String| office("pick", it)).undo(|it: &String| office("put-back", it)),
    HAND_OVER.with_results(|to: &String, results| {
        let pick = if to == "typo" { PICK.as_step("pik") } else { PICK };
        Ok(HandOver { to: to.clone(), car: results.of(pick)? })
    }).pivot(),
    Step::retriable_local("note", |_| Local::with_results(note, |results| Ok((results.of(PICK)?, results.of(HAND_OVER)?)))),
);
saga!(Wait, version 2,
    Step::compensatable("wait", |it: &String| office("wait", it))
        .undo(|it: &String| office("put-back", it))
        .may_wait(std::time::Duration::from_hours(1)),
);

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Car {
    plate: String,
}

#[derive(Serialize, Deserialize)]
struct HandOver {
    to: String,
    car: Car,
}

async fn pick(_: Call<'_>, to: String) -> Result<Outcome<Car>> {
    if to == "forbidden" {
        return Err("403 Forbidden for Authorization: Bearer hunter2".into());
    }
    Ok(Outcome::Done(Car {
        plate: "B-1".into(),
    }))
}

async fn put_back(call: Call<'_>, _: String) -> Result {
    let plate = call.result_for(PICK)?.map(|car| car.plate);
    let insert = sqlx::query("INSERT INTO put_back VALUES ($1, $2)");
    insert
        .bind(call.subject_id)
        .bind(plate)
        .execute(call.db)
        .await?;
    Ok(())
}

async fn hand_over(_: Call<'_>, HandOver { to, car }: HandOver) -> Result<Outcome<String>> {
    if to == "child" {
        return Ok(Outcome::refused(
            "TOO_YOUNG",
            format!("{} needs a licence", car.plate),
        ));
    }
    Ok(Outcome::Done(format!("key of {}", car.plate)))
}

async fn note(call: Call<'_>, results: (Car, String)) -> Result {
    let insert = sqlx::query("INSERT INTO rentals VALUES ($1, $2)");
    let insert = insert.bind(call.subject_id).bind(json!(results));
    insert.execute(call.db).await?;
    Ok(())
}

async fn wait(_: Call<'_>, _: String) -> Result<Outcome> {
    Ok(Outcome::waiting("APPROVAL"))
}

async fn open() -> (Office, Running) {
    let office = Office::open(|service| {
        service
            .migration("CREATE TABLE put_back (subject uuid, plate text)")
            .handle(PICK, pick)
            .handle_undo(undo_named("office", "put-back"), put_back)
            .handle(HAND_OVER, hand_over)
            .handle(Action::new("office", "wait"), wait)
    });
    let office = office.await;
    let desk = office.desk(|service| {
        let service = service.migration("CREATE TABLE rentals (subject uuid, results jsonb)");
        service.saga_with::<Rent>(quick()).saga::<Wait>()
    });
    let desk = desk.await;
    (office, desk)
}

async fn rent(desk: &Running, to: &str) -> tercet_sdk::Report {
    let subject_id = Uuid::now_v7();
    desk.start::<Rent>(subject_id, to.to_owned()).await.unwrap();
    report(desk, subject_id).await
}

#[tokio::test]
async fn later_steps_undos_and_the_report_get_results() {
    let (office, desk) = open().await;
    let rented = rent(&desk, "adult").await;
    assert_eq!(rented.data::<String>().unwrap(), "adult");
    let car_of = |step| rented.results.get(PICK.as_step(step));
    assert_eq!(car_of("pick").unwrap().unwrap().plate, "B-1");
    assert_eq!(car_of("note").unwrap(), None);
    let wrong_type = car_of("hand-over").unwrap_err().to_string();
    assert!(
        wrong_type.contains("is no") && wrong_type.contains("Car"),
        "{wrong_type}"
    );
    let noted = sqlx::query_scalar::<_, Value>("SELECT results FROM rentals").fetch_one(desk.db());
    let results = json!([{ "plate": "B-1" }, "key of B-1"]);
    assert_eq!(noted.await.unwrap(), results);
    let timeline = desk.timeline(&rented.saga).await.unwrap();
    assert!(timeline.iter().all(|line| !line.detail.contains("B-1")));

    let refused = rent(&desk, "child").await;
    assert_eq!(
        refused.failure,
        Some(Failure::new("TOO_YOUNG", "B-1 needs a licence"))
    );
    let put_back = sqlx::query_as("SELECT subject, plate FROM put_back");
    let put_back: (Uuid, String) = put_back.fetch_one(office.participant.db()).await.unwrap();
    assert_eq!(put_back, (refused.saga.subject_id, "B-1".to_owned()));

    let typo = rent(&desk, "typo").await.stuck_cause.unwrap();
    assert!(typo.contains("the step pik has no result"), "{typo}");
    office.close(desk).await;
}

#[tokio::test]
async fn step_shows_its_last_error_once_and_without_secrets() {
    let (office, desk) = open().await;
    let failed = rent(&desk, "forbidden").await;
    let error = &failed.last_errors["pick"];
    assert!(
        error.ends_with("pick failed: 403 Forbidden for Authorization: Bearer …"),
        "{error}"
    );
    let timeline = desk.timeline(&failed.saga).await.unwrap();
    let lines = timeline.iter().filter(|line| line.detail == *error);
    assert_eq!(lines.count(), 1, "{timeline:#?}");
    office.close(desk).await;
}

#[tokio::test]
async fn subject_id_cancels_and_large_data_names_its_limit() {
    let (office, desk) = open().await;
    let subject_id = Uuid::now_v7();
    let too_large = desk
        .start::<Wait>(subject_id, "x".repeat(4095))
        .await
        .unwrap_err();
    let expected = "the saga's data has 4097 bytes as JSON, and the limit is 4096";
    assert!(too_large.to_string().starts_with(expected), "{too_large}");

    desk.start::<Wait>(subject_id, "x".repeat(4094))
        .await
        .unwrap();
    until(&desk, subject_id, "it waits", |saga| {
        saga.waiting_reason.is_some()
    })
    .await;
    assert!(
        desk.cancel(subject_id, Failure::new("LEFT", ""))
            .await
            .unwrap()
    );
    assert_eq!(report(&desk, subject_id).await.saga.status, "COMPENSATED");
    office.close(desk).await;
}
