//! Former names, for programs that were written for an earlier release.

impl crate::GatewayRefund {
    /// Renamed to [`is_by_operator`](Self::is_by_operator).
    #[deprecated(since = "0.1.1", note = "renamed to `is_by_operator`")]
    pub fn is_by_a_person(&self) -> bool {
        self.is_by_operator()
    }
}
