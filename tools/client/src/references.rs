//! People know an order by its reference, the shop's own number. The services know it by its id.

use tercet_contracts::{current::order::v1 as pb, message};
use uuid::Uuid;

use crate::{
    call,
    failure::{Exit, Failure},
    remote::Remote,
    view::{WholeOrderView, clock, money, one_line},
};

const CANDIDATES_MAX: i32 = 10;

/// The id of the order that `text` names, by its id or by its reference.
pub async fn order_id(remote: &Remote, text: &str) -> Result<String, Failure> {
    match find(remote, text).await {
        Ok(Some(id)) => Ok(id),
        // The command's own call says what is wrong with that id.
        Ok(None) if Uuid::try_parse(text).is_ok() => Ok(text.to_owned()),
        Ok(None) => {
            let what = format!("no order has the id or the reference {text:?}");
            Err(Failure::usage(what).advise("tercet order list"))
        }
        Err(failure) => Err(failure),
    }
}

/// For an argument that may also name something else: `text` as it is, unless it is the reference of an order.
pub async fn order_id_or_itself(remote: &Remote, text: &str) -> Result<String, Failure> {
    match find(remote, text).await {
        Ok(Some(id)) => Ok(id),
        Err(several) if several.exit == Exit::Usage => Err(several),
        // An orchestrator of your own has no orders.
        Ok(None) | Err(_) => Ok(text.to_owned()),
    }
}

/// A reference need not be unique: a second attempt and a replacement often share it.
async fn find(remote: &Remote, text: &str) -> Result<Option<String>, Failure> {
    // The services' own ids are of version 7. One order's reference must never redirect a command for another's id.
    let uuid = Uuid::try_parse(text).ok();
    if text.is_empty() || uuid.is_some_and(|id| id.get_version_num() == 7) {
        return Ok(None);
    }
    let request = message!(pb::ListOrdersRequest {
        page_size: CANDIDATES_MAX,
        reference: text.to_owned(),
    });
    let page = match call!(remote, order_service.list_orders, request).await {
        Ok(page) => page,
        Err(failure) if uuid.is_some() || failure.has_reason("INVALID_REQUEST") => return Ok(None),
        Err(failure) => return Err(failure),
    };
    // A service of an earlier release ignores the filter.
    let orders = page
        .orders
        .into_iter()
        .filter(|it| it.reference.ends_with(text));
    let mut orders: Vec<_> = orders.map(WholeOrderView::from).collect();
    if orders.len() <= 1 {
        return Ok(orders.pop().map(|it| it.order_id));
    }
    let what = format!("several orders have the reference {text:?}, so nothing was done");
    let mut failure = Failure::usage(what).advise("repeat the command with the id of one");
    let describe = |it: WholeOrderView| {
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
