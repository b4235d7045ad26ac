//! The participant that calls the third party, and asks for the approval.

use serde::{Serialize, de::DeserializeOwned};
use tercet_sdk::{Call, Config, Outcome, Outside, OutsideCall, Result, Service};

use super::saga::{ASK, CHECK_CREDIT, CREATE, DELETE, FOLLOW_UP, MAIL, WITHDRAW};
use super::saga::{Address, Contact, Receipt, Signup};

#[derive(Clone)]
pub struct Crm {
    pub url: String,
    pub client: reqwest::Client,
    pub calls: Outside,
}

pub fn service(config: Config, crm: &Crm) -> Service {
    Service::new(config)
        .state(crm.clone())
        .handle_outside(CREATE, &crm.calls, create)
        .handle_outside_undo(DELETE, &crm.calls, delete)
        .handle(ASK, ask)
        .handle_undo(WITHDRAW, withdraw)
        .handle_outside(CHECK_CREDIT, &crm.calls, check_credit)
        .handle_outside(MAIL, &crm.calls, mail)
        .handle_outside(FOLLOW_UP, &crm.calls, mail)
}

/// Posts `body` to the third party, with the step's id as the idempotency key. Only a 422 says that nothing has
/// happened. After any other error, the result is unknown.
pub async fn post_once<R: Serialize + DeserializeOwned>(
    call: OutsideCall,
    path: &str,
    body: impl Serialize,
) -> Result<Outcome<R>> {
    let crm: Crm = call.state()?;
    let request = crm.client.post(crm.url + path).json(&body);
    let response = request.header("Idempotency-Key", call.id).send().await?;
    if response.status() == 422 {
        return Ok(Outcome::refused("INVALID", response.text().await?));
    }
    Ok(Outcome::Done(response.error_for_status()?.json().await?))
}

pub async fn create(call: OutsideCall, address: Address) -> Result<Outcome<Contact>> {
    post_once(call, "/contacts", address).await
}

pub async fn delete(call: OutsideCall, address: Address) -> Result {
    let crm: Crm = call.state()?;
    let contact = match call.result_for(DELETE)? {
        Some(contact) => contact,
        // The same key returns the contact of an earlier attempt. If there is none yet, this request uses the key up,
        // so an attempt that the third party processes late creates nothing.
        None => match create(call, address).await? {
            Outcome::Done(contact) => contact,
            _ => return Ok(()),
        },
    };
    let url = format!("{}/contacts/{}", crm.url, contact.id);
    let response = crm.client.delete(url).send().await?;
    if response.status() != 404 {
        response.error_for_status()?;
    }
    Ok(())
}

/// Makes the step wait for an approval. The SDK stores that the command waits. A real office would also store
/// `call.subject_id` for its staff's list.
pub async fn ask(_: Call<'_>, _: Address) -> Result<Outcome> {
    Ok(Outcome::waiting("APPROVAL"))
}

pub async fn withdraw(_: Call<'_>, _: Address) -> Result {
    Ok(())
}

pub async fn check_credit(call: OutsideCall, signup: Signup) -> Result<Outcome<Receipt>> {
    post_once(call, "/credit-checks", signup).await
}

pub async fn mail(call: OutsideCall, content: impl Serialize) -> Result<Outcome<Receipt>> {
    post_once(call, "/mails", content).await
}
