use tercet_contracts::order::v1 as pb;
use tonic::Code;

use super::fixture::{Fixture, a_basket, error, fields, fresh_key};

async fn place(fixture: &Fixture, customer_id: &str) -> String {
    let mut basket = a_basket();
    customer_id.clone_into(&mut basket.customer_id);
    let placed = fixture
        .service
        .place_as(basket, &fresh_key())
        .await
        .unwrap();
    placed.into_inner().order.unwrap().order_id
}

async fn list_all(fixture: &Fixture, request: pb::ListOrdersRequest) -> Vec<Vec<String>> {
    let mut pages = Vec::new();
    let mut request = request;
    loop {
        let mut orders = fixture.service.orders.clone();
        let page = orders.list_orders(request.clone()).await.unwrap();
        let page = page.into_inner();
        pages.push(
            page.orders
                .into_iter()
                .map(|order| order.order_id)
                .collect(),
        );
        if page.next_page_token.is_empty() {
            return pages;
        }
        request.page_token = page.next_page_token;
    }
}

#[tokio::test]
async fn orders_are_paged_newest_first() {
    let fixture = Fixture::new().await;
    let mut ids = Vec::new();
    for customer in ["ann", "bob", "ann", "ann", "bob"] {
        ids.push(place(&fixture, customer).await);
    }
    ids.reverse();
    let request = pb::ListOrdersRequest {
        page_size: 2,
        ..Default::default()
    };
    let pages = list_all(&fixture, request.clone()).await;
    assert_eq!(pages.iter().map(Vec::len).collect::<Vec<_>>(), [2, 2, 1]);
    assert_eq!(pages.concat(), ids);

    let mut for_ann = request;
    "ann".clone_into(&mut for_ann.customer_id);
    let expected = [&ids[1], &ids[2], &ids[4]].map(Clone::clone);
    assert_eq!(list_all(&fixture, for_ann).await.concat(), expected);
}

#[tokio::test]
async fn page_token_is_only_valid_for_its_own_request() {
    let fixture = Fixture::new().await;
    for _ in 0..2 {
        place(&fixture, "ann").await;
    }
    let mut orders = fixture.service.orders.clone();
    let request = pb::ListOrdersRequest {
        page_size: 1,
        ..Default::default()
    };
    let token = orders.list_orders(request).await.unwrap();
    let token = token.into_inner().next_page_token;
    let products_request = pb::ListProductsRequest {
        page_size: 1,
        page_token: String::new(),
    };
    let foreign = orders.list_products(products_request).await.unwrap();
    let foreign = foreign.into_inner().next_page_token;
    for (page_token, customer_id) in [(&token, "ann"), (&foreign, ""), (&"x".to_owned(), "")] {
        let request = pb::ListOrdersRequest {
            page_size: -1,
            page_token: page_token.clone(),
            customer_id: customer_id.to_owned(),
            ..Default::default()
        };
        let refused = error(orders.list_orders(request).await);
        assert_eq!(refused.code, Code::InvalidArgument);
        assert_eq!(fields(&refused), ["page_size", "page_token"]);
    }
}

#[tokio::test]
async fn products_are_paged_by_sku() {
    let fixture = Fixture::new().await;
    let mut orders = fixture.service.orders.clone();
    let mut request = pb::ListProductsRequest {
        page_size: 4,
        page_token: String::new(),
    };
    let first = orders.list_products(request.clone()).await.unwrap();
    let first = first.into_inner();
    request.page_token = first.next_page_token;
    let second = orders.list_products(request).await.unwrap().into_inner();
    assert_eq!(second.next_page_token, "");
    let skus: Vec<String> = [first.products, second.products]
        .concat()
        .into_iter()
        .map(|product| product.sku)
        .collect();
    assert_eq!(skus.len(), 6);
    assert!(skus.is_sorted());
}
