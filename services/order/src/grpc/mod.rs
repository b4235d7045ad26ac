//! `OrderService`: converts requests, calls the app, converts responses and errors.

pub(crate) mod convert;
mod ownership;
mod quoted_key;
mod server;
pub(crate) mod status;
pub(crate) mod view;

// An order's path ends here. The other subjects have folders.
mod after_sale;
pub(crate) mod back_office {
    pub(crate) mod bulk_jobs;
    pub(crate) mod catalogue;
    pub(crate) mod dead_letters;
    pub(crate) mod history;
    pub(crate) mod reports;
    pub(crate) mod sagas;
    pub(crate) mod webhooks;
}

pub(crate) use server::Orders;
