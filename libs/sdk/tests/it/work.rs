//! The writes of a service inside an application show in its `/readyz`.

use tercet_sdk::{Failure, Timing, Uuid, sqlx, untyped::Reply};
use tercet_testbed::{eventually, local::free_port};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};

use crate::{
    hotel::{Hotel, Stay, asleep, handlers, stop},
    library::TIMEOUT,
    office::until_status,
};

const FILL_DISK: &str = "
    CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE disk_full; END $$;
    CREATE TRIGGER fail BEFORE INSERT ON tercet_sdk.sagas FOR EACH ROW WHEN (NEW.data::text LIKE '%attic%')
        EXECUTE FUNCTION fail()";

async fn readyz(port: u16) -> String {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    let request = b"GET /readyz HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n";
    stream.write_all(request).await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    response
}

#[tokio::test]
async fn writes_of_the_application_are_reported() {
    let (hotel, port) = (Hotel::new(Timing::default()).await, free_port());
    let mut config = hotel.config();
    config.admin_addr.set_port(port);
    let desk = hotel.desk(config).state(hotel.mails.clone());
    let desk = desk
        .local_participant("hotel", handlers)
        .start()
        .await
        .unwrap();
    let saga_id = asleep(&desk, "suite").await;
    let decision = desk.decide(&format!("{saga_id}:book")).await.unwrap();
    decision.unwrap().finish(Reply::done()).await.unwrap();
    until_status(&desk, saga_id, "COMPLETED").await;
    desk.cancel(saga_id, Failure::new("GONE", ""))
        .await
        .unwrap();

    sqlx::raw_sql(FILL_DISK)
        .execute(hotel.database.pool())
        .await
        .unwrap();
    for words in ["saga-start: ", "saga-cancel", "decision", "outside-call"] {
        eventually(words, TIMEOUT, async || {
            desk.start::<Stay>(Uuid::now_v7(), "attic".into())
                .await
                .unwrap_err();
            readyz(port).await.contains(words).then_some(())
        })
        .await;
    }
    stop([desk]).await;
}
