//! An HTTP service with its own pool and migrations, in which a saga books each trip.

use std::{env, sync::Arc};

use anyhow::Context as _;
use axum::{
    Json, Router,
    extract::{Path, State},
    http::StatusCode,
    routing::put,
};
use serde_json::{Value, json};
use sqlx::{PgPool, types::Uuid};
use tercet_sdk::{Config, ErrorKind, Running, Service};
use tokio::signal::unix::{SignalKind, signal};
use trips::saga::{BookTrip, Trip};

#[derive(Clone)]
struct App {
    pool: PgPool,
    sagas: Arc<Running>,
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let url = env::var("DATABASE_URL").context("DATABASE_URL")?;
    let pool = PgPool::connect(&url).await?;
    sqlx::migrate!().run(&pool).await?;

    let config = Config::with_database("trips", &url)?;
    let _log = config.telemetry()?;
    let service = Service::new(config)
        .state(trips::desk::Airline::from_env()?)
        .local_participant("desk", trips::desk::service)
        .saga::<BookTrip>();
    let sagas = Arc::new(service.start().await?);

    serve(App {
        pool,
        sagas: Arc::clone(&sagas),
    })
    .await?;
    sagas.shut_down().await?;
    Ok(())
}

/// Serves HTTP requests until the process gets SIGTERM or SIGINT.
async fn serve(app: App) -> anyhow::Result<()> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let terminated = async move {
        tokio::select! { _ = terminate.recv() => {}, _ = interrupt.recv() => {} }
    };
    let routes = Router::new().route("/trips/{id}", put(book).get(show));
    let address = env::var("HTTP_ADDR").context("HTTP_ADDR")?;
    let listener = tokio::net::TcpListener::bind(address).await?;
    let server = axum::serve(listener, routes.with_state(app));
    Ok(server.with_graceful_shutdown(terminated).await?)
}

/// Books a trip. The client chooses the trip's ID, and repeats its request until it gets a response.
async fn book(State(app): State<App>, Path(id): Path<Uuid>, Json(trip): Json<Trip>) -> StatusCode {
    save(&app, id, trip).await.unwrap_or_else(unavailable)
}

async fn save(app: &App, id: Uuid, trip: Trip) -> anyhow::Result<StatusCode> {
    let mut tx = app.pool.begin().await?;
    let insert = sqlx::query!(
        "WITH trip AS (INSERT INTO trips (id) VALUES ($1) ON CONFLICT DO NOTHING)
         INSERT INTO outbox_events (trip_id, kind) VALUES ($1, 'requested')",
        id
    );
    insert.execute(&mut *tx).await?;
    let started = app.sagas.commit_and_start_once::<BookTrip>(tx, id, trip);
    match started.await {
        Ok(_) => Ok(StatusCode::ACCEPTED),
        Err(error) if error.kind() == ErrorKind::OtherData => Ok(StatusCode::CONFLICT),
        Err(error) if error.kind() == ErrorKind::Invalid => Ok(StatusCode::BAD_REQUEST),
        // Becomes a 503, also after a serialization failure: the client repeats its request.
        Err(error) => Err(error.into()),
    }
}

async fn show(State(app): State<App>, Path(id): Path<Uuid>) -> Result<Json<Value>, StatusCode> {
    let query = sqlx::query!("SELECT * FROM trips WHERE id = $1", id);
    let trip = query.fetch_optional(&app.pool).await.map_err(unavailable)?;
    let trip = trip.ok_or(StatusCode::NOT_FOUND)?;
    Ok(Json(json!({
        "status": trip.status,
        // The message may have a handler's error, which is for operators.
        "failure": trip.failure.map(|failure| json!({ "reason": failure["reason"] })),
        "created_at": trip.created_at.to_rfc3339(),
    })))
}

fn unavailable(error: impl std::fmt::Display) -> StatusCode {
    eprintln!("request failed: {error:#}");
    StatusCode::SERVICE_UNAVAILABLE
}
