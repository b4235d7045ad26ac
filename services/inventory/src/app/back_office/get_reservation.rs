//! Load one reservation.

use crate::{
    app::{App, Error},
    domain::{Reservation, ReservationId},
    store::reservations,
};

impl App {
    pub(crate) async fn get_reservation(&self, id: ReservationId) -> Result<Reservation, Error> {
        let app = self.clone();
        tercet_service_kit::owned(async move {
            let mut conn = app.pool.acquire().await?;
            let found = reservations::find(&mut conn, id).await?;
            found.ok_or(Error::ReservationNotFound(id))
        })
        .await?
    }
}
