//! A downloaded program often has another name.

use crate::demo::Demo;

#[tokio::test]
async fn renamed_program_runs_the_demo() {
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let program = folder.path().join("tercet-0.2 (1)");
    std::fs::hard_link(env!("CARGO_BIN_EXE_tercet"), &program).unwrap();
    let mut demo = Demo::start_program(&[program.to_str().unwrap()]).await;
    demo.signal("TERM");
    demo.wait_for_exit().await;
    assert!(demo.output().contains("✓ shut down"), "{}", demo.output());
}
