use tercet_contracts::saga::v1 as pb;
use tonic::Code;
use uuid::Uuid;

use super::fixture::{Fixture, error, fields};

#[tokio::test]
async fn sagas_are_found_by_filter_by_own_id_and_by_order_id() {
    let fixture = Fixture::new().await;
    let running = fixture.placed_order().await;
    let done = fixture.confirmed_order().await;
    let mut sagas = fixture.service.sagas.clone();

    let request = pb::ListSagasRequest {
        status: pb::saga::Status::Running.into(),
        ..Default::default()
    };
    let page = sagas.list_sagas(request).await.unwrap().into_inner();
    let ids: Vec<_> = page.sagas.iter().map(|saga| &saga.saga_id).collect();
    assert_eq!(ids, [&running.saga_id]);
    for (step, found) in [("reserve-stock", 1), ("charge-payment", 0)] {
        let request = pb::ListSagasRequest {
            step: step.to_owned(),
            ..Default::default()
        };
        let page = sagas.list_sagas(request).await.unwrap().into_inner();
        assert_eq!(page.sagas.len(), found, "{step}");
    }

    for saga_id in [&done.saga_id, &done.order_id] {
        let request = pb::GetSagaRequest {
            saga_id: saga_id.clone(),
        };
        let found = sagas.get_saga(request).await.unwrap().into_inner();
        let saga = found.saga.unwrap();
        assert_eq!(saga.status(), pb::saga::Status::Completed);
        assert_eq!(saga.order_id, done.order_id);
        assert_eq!(found.log.first().unwrap().entry, "SAGA_STARTED");
        assert_eq!(found.log.last().unwrap().entry, "COMPLETED");
    }
}

#[tokio::test]
async fn log_that_is_cut_says_so() {
    let fixture = Fixture::new().await;
    let saga_id = fixture.placed_order().await.saga_id;
    let fill = "INSERT INTO saga_log (saga_id, entry, step, direction, detail)
                SELECT id, 'WAITING', step, direction, n FROM sagas, generate_series(1, 1500) AS n ORDER BY n";
    sqlx::query(fill)
        .execute(fixture.database.pool())
        .await
        .unwrap();
    let mut sagas = fixture.service.sagas.clone();
    let found = sagas.get_saga(pb::GetSagaRequest { saga_id }).await;
    let log = found.unwrap().into_inner().log;
    assert_eq!(
        (&*log[0].entry, &*log[100].entry),
        ("SAGA_STARTED", "NOT_SHOWN")
    );
    assert!(log.len() <= 1002 && log.iter().any(|it| it.detail == "1500"));
}

#[tokio::test]
async fn invalid_saga_requests_are_rejected() {
    let fixture = Fixture::new().await;
    let mut sagas = fixture.service.sagas.clone();
    let request = pb::ListSagasRequest {
        status: 99,
        page_size: -1,
        page_token: "x".to_owned(),
        stuck_only: false,
        ..Default::default()
    };
    let refused = error(sagas.list_sagas(request).await);
    assert_eq!(fields(&refused), ["status", "page_size", "page_token"]);

    let request = pb::GetSagaRequest {
        saga_id: Uuid::now_v7().to_string(),
    };
    let refused = error(sagas.get_saga(request).await);
    assert_eq!(refused.code, Code::NotFound);
    assert_eq!(refused.reason, "SAGA_NOT_FOUND");
}

#[tokio::test]
async fn filtered_sagas_are_paged_without_gaps_or_duplicates() {
    let fixture = Fixture::new().await;
    let mut placed = Vec::new();
    for _ in 0..5 {
        placed.insert(0, fixture.placed_order().await.saga_id);
    }
    fixture.order_at("charge-payment").await;
    let stuck = "UPDATE sagas SET stuck_reason = 'RESTORED' WHERE step = 'reserve-stock'";
    sqlx::query(stuck)
        .execute(fixture.database.pool())
        .await
        .unwrap();

    let mut sagas = fixture.service.sagas.clone();
    let mut request = pb::ListSagasRequest {
        page_size: 2,
        stuck_only: true,
        stuck_reason: "RESTORED".to_owned(),
        step: "reserve-stock".to_owned(),
        ..Default::default()
    };
    let (mut listed, mut sizes) = (Vec::new(), Vec::new());
    loop {
        let page = sagas
            .list_sagas(request.clone())
            .await
            .unwrap()
            .into_inner();
        sizes.push(page.sagas.len());
        listed.extend(page.sagas.into_iter().map(|saga| saga.saga_id));
        request.page_token = page.next_page_token;
        if request.page_token.is_empty() {
            break;
        }
    }
    assert_eq!(sizes, [2, 2, 1]);
    assert_eq!(listed, placed, "newest first");
}

#[tokio::test]
async fn search_pages_oldest_first_and_groups_the_stuck() {
    let fixture = Fixture::new().await;
    let mut ids = Vec::new();
    for step in std::iter::once("reserve-stock").chain(["charge-payment"; 3]) {
        ids.push(fixture.order_at(step).await.saga_id);
    }
    let stuck =
        "UPDATE sagas SET stuck_reason = 'NO_ACK', started_at = started_at - interval '1 hour'
                  WHERE id::text = ANY($1)";
    sqlx::query(stuck)
        .bind(&ids[..3])
        .execute(fixture.database.pool())
        .await
        .unwrap();
    let mut sagas = fixture.service.sagas.clone();
    let mut search = async |change: fn(&mut pb::SagaFilter)| {
        let mut request = pb::SearchSagasRequest {
            page_size: 1,
            oldest_first: true,
            ..Default::default()
        };
        change(request.filter.get_or_insert_default());
        let mut found = Vec::new();
        loop {
            let page = sagas
                .search_sagas(request.clone())
                .await
                .unwrap()
                .into_inner();
            found.extend(page.sagas.into_iter().map(|it| it.saga_id));
            request.page_token = page.next_page_token;
            if request.page_token.is_empty() {
                return found;
            }
        }
    };
    assert_eq!(search(|_| ()).await, ids);
    assert_eq!(search(|it| it.stuck_only = true).await, ids[..3]);
    assert_eq!(
        search(|it| it.step = "charge-payment".into()).await,
        ids[1..]
    );
    assert_eq!(
        search(|it| it.older_than.get_or_insert_default().seconds = 3_000).await,
        ids[..3]
    );
    assert_eq!(
        search(|it| it.newer_than.get_or_insert_default().seconds = 3_000).await,
        ids[3..]
    );
    assert_eq!(search(|it| it.kind = "cancel-order".into()).await, [""; 0]);
    assert_eq!(
        search(|it| it.set_direction(pb::Direction::Backward)).await,
        [""; 0]
    );

    let groups = sagas
        .list_stuck_groups(pb::ListStuckGroupsRequest::default())
        .await;
    let groups = groups.unwrap().into_inner().groups;
    let groups: Vec<_> = groups
        .iter()
        .map(|it| (&*it.step, &*it.stuck_reason, it.count))
        .collect();
    assert_eq!(
        groups,
        [
            ("charge-payment", "NO_ACK", 2),
            ("reserve-stock", "NO_ACK", 1)
        ]
    );
}
