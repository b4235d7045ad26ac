//! The guarantees for callers, whatever else is in their batch.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use futures::future::join_all;
use tercet_batching::{Batch, Batcher, Error, Job, Limits};
use tokio::{sync::Semaphore, time::sleep};

/// Records its batches. A batch waits until the test releases it.
struct Recorder {
    batches: Arc<Mutex<Vec<Vec<u32>>>>,
    release: Arc<Semaphore>,
}

const BAD: u32 = 13;
const PANICS: u32 = 66;

impl Batch for Recorder {
    type Item = u32;
    type Key = u32;
    type Output = u32;
    type Error = &'static str;

    fn key(&self, item: &u32) -> u32 {
        *item
    }

    async fn run(&self, jobs: &[Job<u32>]) -> Result<Vec<u32>, &'static str> {
        let items: Vec<u32> = jobs.iter().map(|job| job.item).collect();
        self.batches.lock().unwrap().push(items.clone());
        self.release.acquire().await.unwrap().forget();
        assert!(!items.contains(&PANICS), "on purpose");
        if items.contains(&BAD) {
            return Err("bad item");
        }
        Ok(items.iter().map(|item| item * 10).collect())
    }
}

struct Test {
    batcher: Batcher<Recorder>,
    batches: Arc<Mutex<Vec<Vec<u32>>>>,
    release: Arc<Semaphore>,
}

impl Test {
    fn new() -> Self {
        let (batches, release) = (Arc::default(), Arc::new(Semaphore::new(0)));
        let recorder = Recorder {
            batches: Arc::clone(&batches),
            release: Arc::clone(&release),
        };
        Self {
            batcher: Batcher::new(recorder, Limits::default()),
            batches,
            release,
        }
    }

    /// Submits 1, and the others while that is running. Then releases all batches.
    async fn one_then(&self, others: &[u32]) -> Vec<Result<u32, Error<&'static str>>> {
        let first = self.batcher.submit(1);
        let later = async {
            self.running(1).await;
            let submitted = join_all(others.iter().map(|item| self.batcher.submit(*item)));
            let release = async { self.release.add_permits(100) };
            tokio::join!(submitted, release).0
        };
        let (first, later) = tokio::join!(first, later);
        assert_eq!(first.unwrap(), 10);
        later
    }

    /// Waits until this many batches have started.
    async fn running(&self, batches: usize) {
        while self.batches.lock().unwrap().len() < batches {
            tokio::task::yield_now().await;
        }
    }

    fn batches(&self) -> Vec<Vec<u32>> {
        self.batches.lock().unwrap().clone()
    }
}

#[tokio::test]
async fn an_item_starts_immediately_and_those_that_arrive_meanwhile_share_a_batch() {
    let test = Test::new();
    let outputs = test.one_then(&[2, 3, 4]).await;
    let outputs: Vec<u32> = outputs.into_iter().map(Result::unwrap).collect();
    assert_eq!(outputs, [20, 30, 40]);
    assert_eq!(test.batches(), [vec![1], vec![2, 3, 4]]);
}

#[tokio::test]
async fn a_bad_item_fails_alone() {
    let test = Test::new();
    let outputs = test.one_then(&[2, BAD, 4]).await;
    assert!(matches!(
        outputs[..],
        [Ok(20), Err(Error::Failed("bad item")), Ok(40)]
    ));
}

#[tokio::test]
async fn a_panic_fails_only_its_item_and_later_items_run() {
    let test = Test::new();
    let outputs = test.one_then(&[2, PANICS]).await;
    assert!(matches!(outputs[..], [Ok(20), Err(Error::Aborted)]));
    assert_eq!(test.batcher.submit(5).await.unwrap(), 50);
}

#[tokio::test]
async fn a_failed_item_does_not_delay_the_next_batch() {
    let test = Test::new();
    let submit = |item| {
        let batcher = test.batcher.clone();
        async move { batcher.submit(item).await }
    };
    let mut callers = tokio::task::JoinSet::new();
    callers.spawn(submit(1));
    test.running(1).await;
    callers.spawn(submit(2));
    callers.spawn(submit(BAD));
    tokio::task::yield_now().await;
    test.release.add_permits(2); // 1, then both: that fails
    test.running(4).await; // each alone, and waiting
    callers.spawn(submit(5));
    test.running(5).await;
    assert_eq!(test.batches().last().unwrap(), &[5]);
    test.release.add_permits(3);
    callers.join_all().await;
}

/// The items may have the same key: the second one then waits for the first one's lock, not here.
#[tokio::test]
async fn an_item_that_waits_alone_does_not_delay_the_next_batch() {
    let test = Test::new();
    let first = test.batcher.submit(1);
    let second = async {
        test.running(1).await;
        let second = test.batcher.submit(1);
        let release = async {
            test.running(2).await; // while the first one still waits
            test.release.add_permits(2);
        };
        tokio::join!(second, release).0
    };
    let (first, second) = tokio::join!(first, second);
    assert_eq!((first.unwrap(), second.unwrap()), (10, 10));
}

#[tokio::test]
async fn a_dropped_caller_changes_nothing() {
    let test = Test::new();
    let dropped = tokio::time::timeout(Duration::ZERO, test.batcher.submit(2)).await;
    assert!(dropped.is_err());
    test.release.add_permits(1);
    test.batcher.finish().await;
    assert_eq!(test.batches(), [[2]]);
}

/// The test's clock moves only while all tasks wait.
#[tokio::test(start_paused = true)]
async fn under_load_items_that_arrive_shortly_after_each_other_share_a_batch() {
    let test = Test::new();
    let submit = async |after_ms, item| {
        sleep(Duration::from_millis(after_ms)).await;
        test.batcher.submit(item).await.unwrap()
    };
    let takes_10_ms = async {
        sleep(Duration::from_millis(10)).await;
        test.release.add_permits(100);
    };
    tokio::join!(join_all((31..=46).map(|item| submit(0, item))), takes_10_ms);
    let before = test.batches().len();

    tokio::join!(submit(0, 21), submit(2, 22), submit(4, 23));
    tokio::join!(submit(2_000, 24), submit(2_002, 25));
    let batches = test.batches().split_off(before);
    assert_eq!(batches, [vec![21, 22, 23], vec![24], vec![25]]);
}
