//! The running services.

use secrecy::SecretString;
use tercet_client::{
    failure::Failure,
    remote::{Remote, method_of},
    service::{PerService, Service},
    settings::Global,
};
use tercet_connect::{Secret, Variables};
use tercet_contracts::{
    command::{HIGHEST_EPOCH, command_id},
    saga::v1::{CommandContext, Direction},
};
use tonic::{Request, Status};
use uuid::Uuid;

pub(crate) type Services = PerService<Remote>;

pub(crate) fn connect(global: &Global) -> Result<Services, Failure> {
    Ok(PerService::new(
        Remote::of(Service::Order, global)?.accepting_restored(),
        Remote::of(Service::Payment, global)?,
        Remote::of(Service::Inventory, global)?,
    ))
}

/// The variable with order-service's token.
pub(crate) const ORCHESTRATOR_TOKEN: &str = "TERCET_ORCHESTRATOR_TOKEN";

/// The same connections with order-service's token, if there is one: no operator may send the commands of sagas.
pub(crate) fn as_orchestrator(
    services: &Services,
    token: Option<&SecretString>,
    global: &Global,
) -> Result<Services, Failure> {
    let Some(token) = token else {
        return Ok(services.clone());
    };
    for (_, remote) in services.iter() {
        remote.check_takes_tokens()?;
    }
    let token = Secret::of_setting(&Variables::from_env(), ORCHESTRATOR_TOKEN, token);
    let for_orchestrator = |service| services[service].for_caller(token.clone(), global.timeout());
    Ok(PerService::from_fn(for_orchestrator))
}

/// Sends a command as its saga does, so that the participant's guard gives it one effect. It takes the epoch that the
/// participant has, and never a higher one: the saga may still be running.
pub(crate) async fn command<Q: prost::Name, A, F: Future<Output = Result<A, Status>>>(
    remote: &Remote,
    (saga_id, step, direction): (Uuid, &str, Direction),
    message: impl Fn(Option<CommandContext>) -> Q,
    send: impl Fn(Request<Q>) -> F,
) -> Result<(), Failure> {
    let mut epoch = 1;
    loop {
        let request = remote.request(message(Some(CommandContext {
            saga_id: saga_id.to_string(),
            command_id: command_id(saga_id, step, direction),
            step: step.to_owned(),
            direction: direction.into(),
            epoch,
        })));
        let method = method_of(&request);
        let Err(status) = send(request).await else {
            return Ok(());
        };
        let metadata = tercet_grpc_status::decode(&status).metadata;
        match metadata.get(HIGHEST_EPOCH).and_then(|it| it.parse().ok()) {
            Some(highest) if highest > epoch => epoch = highest,
            _ => return Err(remote.failure(method, &status)),
        }
    }
}
