//! Former names, for programs that were written for an earlier release.
//!
//! Each module has the former names of the module that re-exports it.

use tonic::{Request, Response, Status};

use crate::{
    failure::Failure,
    remote::Remote,
    screen::{Screen, TextStyle},
    timeline::Who,
};

mod order_views;
mod released_messages;

pub(crate) mod screen {
    pub use crate::screen::TextStyle as Ink;
}

pub(crate) mod view {
    use serde::Serialize;

    pub use super::order_views::{CheckoutView, OrderView};
    use crate::{
        screen::TextStyle,
        view::{InterventionView, SagaLogView, SagaView, draw_timeline},
    };

    /// A part of [`WholeSagaView`](crate::view::WholeSagaView).
    #[derive(Debug, Clone, PartialEq, Eq, Serialize)]
    pub struct SagaWithLog {
        #[serde(flatten)]
        pub saga: SagaView,
        /// Oldest first.
        pub log: Vec<SagaLogView>,
        /// Oldest first.
        pub interventions: Vec<InterventionView>,
    }

    impl SagaWithLog {
        /// For people: the saga and its timeline.
        pub fn draw(&self, style: TextStyle) -> String {
            let timeline = draw_timeline(&self.log, &self.interventions, style);
            format!("{}\n\n{timeline}", self.saga.draw(style))
        }
    }
}

pub(crate) mod stuck {
    use std::fmt::Display;

    use crate::stuck::{Remedy, Stuck};

    /// [`remedy_of_order`](crate::stuck::remedy_of_order) for a step before the pivot. `program` has the command.
    pub fn remedy(id: impl Display, reason: &str, is_backward: bool, program: &str) -> Remedy {
        remedy_by_capture(id, reason, is_backward, program, true)
    }

    /// The same where it is known whether money was captured.
    pub fn remedy_by_capture(
        id: impl Display,
        reason: &str,
        is_backward: bool,
        program: &str,
        is_captured: bool,
    ) -> Remedy {
        let id = id.to_string();
        let stuck = Stuck {
            program,
            can_compensate: true,
            ..Stuck::of_order(&id, reason, ("", is_backward), is_captured)
        };
        stuck.remedy()
    }
}

impl Screen {
    /// Renamed to [`style`](Self::style).
    #[deprecated(since = "0.1.1", note = "renamed to `style`")]
    pub fn ink(&self) -> TextStyle {
        self.style()
    }

    /// Renamed to [`message_style`](Self::message_style).
    #[deprecated(since = "0.1.1", note = "renamed to `message_style`")]
    pub fn message_ink(&self) -> TextStyle {
        self.message_style()
    }

    /// Renamed to [`message_style`](Self::message_style).
    #[deprecated(since = "0.1.1", note = "renamed to `message_style`")]
    pub fn talk_ink(&self) -> TextStyle {
        self.message_style()
    }

    /// Renamed to [`message`](Self::message).
    #[deprecated(since = "0.1.1", note = "renamed to `message`")]
    pub fn say(&self, text: &str) {
        self.message(text);
    }
}

impl Failure {
    /// Sets [`endpoint`](Self::endpoint).
    #[deprecated(since = "0.1.1", note = "set `endpoint`")]
    #[must_use]
    pub fn at(mut self, place: impl Into<String>) -> Self {
        self.endpoint = Some(place.into());
        self
    }

    /// Renamed to [`draw`](Self::draw).
    #[deprecated(since = "0.1.1", note = "renamed to `draw`")]
    pub fn render(&self, style: TextStyle) -> String {
        self.draw(style)
    }
}

impl Who {
    /// Renamed to [`Operator`](Self::Operator).
    #[deprecated(since = "0.1.1", note = "renamed to `Operator`")]
    #[allow(
        non_upper_case_globals,
        reason = "it was a variant, and still works as a pattern"
    )]
    pub const Person: Self = Self::Operator;
}

impl Remote {
    /// Sends a message to `method`, and explains a failure.
    pub async fn call<Q, A>(
        &self,
        method: &str,
        message: Q,
        send: impl AsyncFnOnce(Request<Q>) -> Result<Response<A>, Status>,
    ) -> Result<A, Failure> {
        let answer = send(self.request(message)).await;
        let answer = answer.map_err(|status| self.failure(method, &status))?;
        Ok(answer.into_inner())
    }
}
