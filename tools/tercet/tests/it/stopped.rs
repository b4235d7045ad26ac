//! A demo that is stopped leaves nothing behind, however it is stopped.

use std::time::Duration;

use tercet_testbed::eventually;

use crate::demo::{Demo, existing, running, shared_memory, was_killed};

/// Longer than a guard waits for its server to exit.
const CLEANED_WITHIN: Duration = Duration::from_mins(1);
const PAUSE: Duration = Duration::from_secs(1);

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn killed_demo_leaves_no_process_and_no_shared_memory() {
    let mut demo = Demo::start(&[]).await;
    let processes = demo.descendants();
    let memory = shared_memory(&processes);
    // Six parts, PostgreSQL and its own processes.
    assert!(processes.len() > 10, "{processes:?}");
    assert!(!cfg!(target_os = "linux") || !memory.is_empty());

    demo.signal("KILL");
    assert!(was_killed(demo.wait_for_exit().await));
    eventually("all processes have exited", CLEANED_WITHIN, async || {
        running(&processes).is_empty().then_some(())
    })
    .await;
    assert_eq!(existing(&memory), [""; 0]);

    // The logs stay: someone may want to know why the demo had to be killed.
    assert_eq!(demo.other_files(), [""; 0]);
    let files = demo.files();
    tokio::time::sleep(PAUSE).await;
    assert_eq!(demo.files(), files, "a file changes");
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn closed_terminal_shuts_the_demo_down() {
    let mut demo = Demo::start(&[]).await;
    let processes = demo.descendants();
    demo.signal("HUP");
    tokio::time::sleep(PAUSE).await;
    demo.signal("HUP"); // when the shell exits, too
    demo.wait_for_exit().await;
    assert!(demo.output().contains("✓ shut down"), "{}", demo.output());
    assert_eq!(running(&processes), [0; 0]);
    assert_eq!(demo.other_files(), [""; 0]);
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn demo_under_nohup_survives_a_closed_terminal() {
    let mut demo = Demo::start(&["nohup"]).await;
    demo.signal("HUP");
    tokio::time::sleep(PAUSE).await;
    assert!(demo.is_running(), "{}", demo.output());
    demo.signal("TERM");
    demo.wait_for_exit().await;
    assert!(demo.output().contains("✓ shut down"), "{}", demo.output());
}
