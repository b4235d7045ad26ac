//! After SIGTERM a process exits within its grace period, also if clients stay connected. The process is this
//! test binary.

use std::io::{BufRead, BufReader, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tercet_service_kit::client;
use tercet_service_kit::server::{GrpcServer, bind};
use tercet_service_kit::shutdown::{Shutdown, Tasks};
use tercet_testbed::eventually;
use tokio::task::{JoinHandle, JoinSet};
use tonic::transport::Channel;

use crate::echo::{DOMAIN, Echo, SLEEPS, call, message, without_deadline};
use crate::startup::SOON;

/// Enough for a busy machine, but less than the time to detect an unresponsive client.
const GRACE: Duration = Duration::from_secs(10);
/// For the test that exceeds it.
const SHORT_GRACE: Duration = Duration::from_secs(2);
/// In milliseconds. The call succeeds after this time, unless it is aborted.
const ENDLESS: &str = "300000";
const IDLE_CLIENTS: usize = 50;
const ROUNDS: usize = 5;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a process that other tests start"]
async fn with_grace() {
    process(GRACE).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a process that other tests start"]
async fn with_short_grace() {
    process(SHORT_GRACE).await;
}

#[expect(clippy::print_stdout, reason = "prints its address")]
async fn process(grace: Duration) {
    let (listener, addr) = bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
    let shutdown = Shutdown::on_signals(grace).unwrap();
    let mut tasks = Tasks::new(shutdown.clone());
    let grpc = GrpcServer::new(DOMAIN)
        .limits(without_deadline())
        .service(Echo::default());
    tasks.intake("grpc", grpc.serve(listener, shutdown.clone()));
    let workers = shutdown.workers();
    tasks.spawn("worker", async move { workers.cancelled().await });
    println!("\naddress {addr}");
    if let Err(error) = tasks.run().await {
        panic!("{error}");
    }
    println!("\nsleeps {}", SLEEPS.load(Ordering::Relaxed));
}

struct Process {
    child: Child,
    addr: SocketAddr,
    /// Reads its output to the end, so that it never blocks, and returns its number of [`SLEEPS`].
    output: JoinHandle<Option<usize>>,
}

impl Process {
    fn start() -> Self {
        Self::run("graceful_shutdown::with_grace")
    }

    fn run(process: &str) -> Self {
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", process, "--ignored", "--nocapture"])
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let addr = lines.find_map(|line| line.unwrap().strip_prefix("address ")?.parse().ok());
        let sleeps =
            |line: std::io::Result<String>| line.ok()?.strip_prefix("sleeps ")?.parse().ok();
        let output = tokio::task::spawn_blocking(move || lines.filter_map(sleeps).last());
        Self {
            child,
            addr: addr.unwrap(),
            output,
        }
    }

    fn send(&self, signal: Signal) {
        kill(Pid::from_raw(self.child.id().cast_signed()), signal).unwrap();
    }

    async fn exit_status(mut self) -> ExitStatus {
        let waiting = tokio::task::spawn_blocking(move || self.child.wait().unwrap());
        waiting.await.unwrap()
    }
}

/// Half of them send nothing, the others only the HTTP/2 preface.
fn idle_clients(addr: SocketAddr) -> Vec<TcpStream> {
    let connect = |number| {
        let mut client = TcpStream::connect(addr).unwrap();
        if number % 2 == 0 {
            let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
            client.write_all(preface).unwrap();
        }
        client
    };
    (0..IDLE_CLIENTS).map(connect).collect()
}

#[tokio::test]
async fn idle_clients_do_not_delay_the_exit() {
    let process = Process::start();
    let _clients = idle_clients(process.addr);
    process.send(Signal::SIGTERM);
    let status = process.exit_status().await;
    assert!(status.success(), "{status}");
}

#[tokio::test]
async fn a_running_call_is_finished_before_the_exit() {
    let process = Process::start();
    let _clients = idle_clients(process.addr);
    let channel = client::channel(&format!("http://{}", process.addr)).unwrap();
    call(&channel, "Echo", message("connected")).await.unwrap();
    let (response, ()) = tokio::join!(call(&channel, "Sleep", message("800")), async {
        // The server has received it, because it answered a later call on the same connection.
        call(&channel, "Echo", message("x")).await.unwrap();
        process.send(Signal::SIGTERM);
    });
    assert_eq!(response.unwrap(), "800");
    assert!(process.exit_status().await.success());
}

/// Calls repeatedly until the server rejects a call.
async fn call_until_rejected(channel: Channel, finished: Arc<AtomicUsize>) {
    while call(&channel, "Sleep", message("2")).await.is_ok() {
        finished.fetch_add(1, Ordering::Relaxed);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: make test-all"]
async fn under_load_every_accepted_call_is_finished() {
    for _ in 0..ROUNDS {
        let process = Process::start();
        let _clients = idle_clients(process.addr);
        let (mut callers, finished) = (JoinSet::new(), Arc::new(AtomicUsize::new(0)));
        for _ in 0..4 {
            let channel = client::channel(&format!("http://{}", process.addr)).unwrap();
            call(&channel, "Echo", message("connected")).await.unwrap();
            for _ in 0..16 {
                callers.spawn(call_until_rejected(channel.clone(), finished.clone()));
            }
        }
        eventually("calls are finished", SOON, async || {
            (finished.load(Ordering::Relaxed) > 4 * callers.len()).then_some(())
        })
        .await;
        process.send(Signal::SIGTERM);
        callers.join_all().await;
        let Process {
            mut child, output, ..
        } = process;
        // Counted by the server: for a client it may be unknown whether a failed call was sent.
        let accepted = output.await.unwrap().expect("no graceful shutdown");
        assert_eq!(accepted, finished.load(Ordering::Relaxed));
        assert!(child.wait().unwrap().success());
    }
}

#[tokio::test]
async fn an_endless_call_is_aborted_after_the_grace_period_and_the_exit_code_is_not_0() {
    let process = Process::run("graceful_shutdown::with_short_grace");
    let channel = client::channel(&format!("http://{}", process.addr)).unwrap();
    call(&channel, "Echo", message("connected")).await.unwrap();
    let (result, status) = tokio::join!(call(&channel, "Sleep", message(ENDLESS)), async {
        call(&channel, "Echo", message("x")).await.unwrap();
        process.send(Signal::SIGTERM);
        process.exit_status().await
    });
    result.unwrap_err();
    assert!(!status.success(), "{status}");
}

#[tokio::test]
async fn a_second_signal_exits_immediately() {
    let process = Process::start();
    let channel = client::channel(&format!("http://{}", process.addr)).unwrap();
    call(&channel, "Echo", message("connected")).await.unwrap();
    let (result, status) = tokio::join!(call(&channel, "Sleep", message(ENDLESS)), async {
        call(&channel, "Echo", message("x")).await.unwrap();
        process.send(Signal::SIGINT);
        process.send(Signal::SIGTERM);
        process.exit_status().await
    });
    result.unwrap_err();
    assert_eq!(status.code(), Some(130));
}
