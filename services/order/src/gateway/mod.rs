//! The calls that leave this service without being a saga's command. An order needs none of them.

pub(crate) mod back_office {
    pub(crate) mod history;
    pub(crate) mod webhooks;
}
