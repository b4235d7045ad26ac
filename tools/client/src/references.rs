//! People know an order by its reference, the shop's own number, or else by its short name, the end of its id.

use tercet_contracts::order::v1 as pb;
use uuid::Uuid;

use crate::{
    call,
    failure::Failure,
    remote::Remote,
    view::{OrderView, clock, money, one_line},
};

const CANDIDATES_MAX: i32 = 10;

/// The id of the order that `text` names, by its id, its reference or its short name.
pub async fn order_id(remote: &Remote, text: &str) -> Result<String, Failure> {
    let text = text.trim();
    match find(remote, text).await {
        Ok(Some(id)) => Ok(id),
        // The command's own call says what is wrong with that id.
        Ok(None) if Uuid::try_parse(text).is_ok() => Ok(text.to_owned()),
        Ok(None) => {
            let what =
                format!("no order has the id or the reference {text:?}, nor that short name");
            let advice = match similar_reference(remote, text).await {
                Some(reference) => format!("did you mean '{}'?", one_line(&reference)),
                None => "tercet order list".to_owned(),
            };
            Err(Failure::usage(what).advise(advice))
        }
        Err(failure) => Err(failure),
    }
}

/// A reference in another case, or with the `#` that a shell takes for a comment.
async fn similar_reference(remote: &Remote, text: &str) -> Option<String> {
    for query in [text.to_owned(), format!("#{text}")] {
        let request = pb::SearchOrdersRequest {
            query: query.clone(),
            ..Default::default()
        };
        let page = call!(remote, order_report_service.search_orders, request).await;
        let mut references = page.ok()?.orders.into_iter().map(|order| order.reference);
        if let Some(found) = references.find(|known| known.eq_ignore_ascii_case(&query)) {
            return Some(found);
        }
    }
    None
}

/// For an argument that may also name something else: `text` as it is, unless it names an order.
pub async fn order_id_or_itself(remote: &Remote, text: &str) -> Result<String, Failure> {
    let text = text.trim();
    let found = match find(remote, text).await {
        Err(failure) if offers_no_orders(&failure) => None,
        found => found?,
    };
    Ok(found.unwrap_or_else(|| text.to_owned()))
}

/// As an orchestrator of your own does. Any other failure leaves open whether an order has the name.
fn offers_no_orders(failure: &Failure) -> bool {
    let answer = failure.endpoint.as_deref().unwrap_or_default();
    let codes = ["UNIMPLEMENTED", "PERMISSION_DENIED"];
    codes.iter().any(|code| answer.contains(code))
}

/// `text` as it is, unless it is a short name. That must fit exactly one replacement of the order `of`.
pub async fn replacement_id(remote: &Remote, of: &str, text: &str) -> Result<String, Failure> {
    if let Some(end) = id_end(text) {
        let order = OrderView::fetch(remote, of.to_owned()).await?;
        let ids = order.replacement_order_ids.iter();
        if let [id] = ids.filter(|id| id.ends_with(&end)).collect::<Vec<_>>()[..] {
            return Ok(id.clone());
        }
        let what = format!("no single replacement of this order has the short name {text:?}");
        return Err(Failure::usage(what).advise(format!("tercet order get {of}")));
    }
    Ok(text.to_owned())
}

/// `82cf3622` for the short name `…82cf3622`.
fn id_end(text: &str) -> Option<String> {
    let end = text.trim_start_matches(['…', '.']);
    (end.len() == 8 && end.bytes().all(|it| it.is_ascii_hexdigit())).then(|| end.to_lowercase())
}

async fn with_short_name(remote: &Remote, text: &str) -> Result<Vec<pb::Order>, Failure> {
    let mut orders = Vec::new();
    let Some(end) = id_end(text) else {
        return Ok(orders);
    };
    let mut request = pb::SearchOrdersRequest {
        query: end.clone(),
        ..Default::default()
    };
    // The search also finds customers and parcels, whose orders may fill a page.
    loop {
        let page = call!(remote, order_report_service.search_orders, request.clone()).await?;
        let found = page.orders.into_iter();
        orders.extend(found.filter(|it| it.reference.is_empty() && it.order_id.ends_with(&end)));
        request.page_token = page.next_page_token;
        if request.page_token.is_empty() {
            return Ok(orders);
        }
    }
}

/// A name need not be unique: a second attempt and a replacement often share a reference, and ids may end alike.
async fn find(remote: &Remote, text: &str) -> Result<Option<String>, Failure> {
    // The services' own ids are of version 7. One order's reference must never redirect a command for another's id.
    let uuid = Uuid::try_parse(text).ok();
    if text.is_empty() || uuid.is_some_and(|id| id.get_version_num() == 7) {
        return Ok(None);
    }
    let request = pb::ListOrdersRequest {
        page_size: CANDIDATES_MAX,
        reference: text.to_owned(),
        ..Default::default()
    };
    let page = match call!(remote, order_service.list_orders, request).await {
        Ok(page) => page,
        Err(failure) if uuid.is_some() && offers_no_orders(&failure) => return Ok(None),
        Err(failure) if failure.has_reason("INVALID_REQUEST") => return Ok(None),
        Err(failure) => return Err(failure),
    };
    // A reference such as `10004711` must also work with a role that has no search.
    let no_search = ["PERMISSION_DENIED", "UNIMPLEMENTED", "INVALID_REQUEST"];
    let by_short_name = match with_short_name(remote, text).await {
        Err(failure) if no_search.iter().any(|it| failure.has_reason(it)) => Vec::new(),
        found => found?,
    };
    let orders = page.orders.into_iter().chain(by_short_name);
    let mut orders: Vec<_> = orders.map(OrderView::from).collect();
    if orders.len() <= 1 {
        return Ok(orders.pop().map(|it| it.order_id));
    }
    let name = id_end(text).map_or("reference", |_| "name");
    let what = format!("several orders have the {name} {text:?}, so nothing was done");
    let mut failure = Failure::usage(what).advise("repeat the command with the id of one");
    let describe = |it: OrderView| {
        let (total, placed) = (
            money(it.total_minor, &it.currency),
            clock(it.create_time.as_deref()),
        );
        let customer = one_line(&it.customer_id);
        (
            it.order_id,
            format!("{}, {total}, {customer}, {placed}", it.state),
        )
    };
    failure.details = orders.into_iter().map(describe).collect();
    if !page.next_page_token.is_empty() {
        failure =
            failure.advise("tercet order list --reference REFERENCE lists the older ones too");
    }
    Err(failure)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_token_or_an_outage_does_not_mean_that_there_are_no_orders() {
        for (answer, has_none) in [
            ("UNIMPLEMENTED", true),
            ("PERMISSION_DENIED", true),
            ("PERMISSION_DENIED ITS_OWN_REASON", true),
            ("UNAUTHENTICATED", false),
            ("RESOURCE_EXHAUSTED", false),
            ("UNAVAILABLE", false),
        ] {
            let mut failure = Failure::usage("");
            failure.endpoint = Some(format!("order-service, ListOrders: {answer}"));
            assert_eq!(offers_no_orders(&failure), has_none, "{answer}");
        }
    }
}
