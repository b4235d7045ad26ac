//! Lets the fault test fail a call inside a handler.

/// The error that a [`fault_point`] returns when the fault test makes it fail.
#[derive(Clone, Debug, thiserror::Error)]
#[error("the fault test failed the point {name}")]
#[non_exhaustive]
pub struct InjectedFault {
    name: &'static str,
}

/// Marks a point where a call to another system can fail. In your stand-in for that system, put one before the effect
/// and one after it, so that `testing::Faults` reaches the branches in which your handlers deal with errors.
///
/// # Errors
/// Fails only in that test, and only in a handler's own task. There each point fails once in one run, and always in
/// another.
pub fn fault_point(name: &'static str) -> Result<(), InjectedFault> {
    #[cfg(feature = "testing")]
    let fails = crate::testing::fails_at(name);
    #[cfg(not(feature = "testing"))]
    let fails = false;
    if fails {
        return Err(InjectedFault { name });
    }
    Ok(())
}
