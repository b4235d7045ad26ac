use std::collections::VecDeque;

use super::*;

const STEP: &str = "charge";
const MS: Duration = Duration::from_millis(1);

fn start(window: &mut Window, now: Instant) -> Result<Uuid, Overloaded> {
    window.admit(now)?;
    let saga_id = Uuid::now_v7();
    window.enter(now, saga_id, STEP, true);
    window.started();
    Ok(saga_id)
}

/// Starts sagas until one is refused.
fn fill(window: &mut Window, now: Instant) -> Vec<Uuid> {
    std::iter::from_fn(|| start(window, now).ok()).collect()
}

/// Twenty seconds in which each engine is offered a saga every millisecond, and one participant finishes `per_second` of
/// them, in their order. Returns the finished sagas and the longest wait of the second half.
fn overload(engines: usize, per_second: u32) -> (u32, Duration) {
    let begin = Instant::now();
    let mut windows: Vec<Window> = (0..engines).map(|_| Window::new(begin)).collect();
    let mut waiting = VecDeque::new();
    let mut finished = 0;
    let mut longest = Duration::ZERO;
    for ms in 0..20_000 {
        let now = begin + ms * MS;
        for (engine, window) in windows.iter_mut().enumerate() {
            waiting.extend(start(window, now).map(|id| (engine, id, now)));
        }
        if (ms + 1) * per_second / 1_000 > ms * per_second / 1_000 {
            let (engine, id, started) = waiting.pop_front().expect("the participant has work");
            windows[engine].found(now, id, STEP, None);
            if ms >= 10_000 {
                (finished, longest) = (finished + 1, longest.max(now - started));
            }
        }
    }
    (finished, longest)
}

#[test]
fn wait_stays_near_the_limit_at_any_pace_and_with_several_engines() {
    for (engines, per_second) in [(1, 300), (1, 800), (3, 990)] {
        let (finished, longest) = overload(engines, per_second);
        assert_eq!(finished, 10 * per_second);
        let near = 950 * MS..1_300 * MS;
        assert!(near.contains(&longest), "{per_second}/s: {longest:?}");
    }
}

#[test]
fn engine_without_a_pace_admits_a_burst_and_one_more_for_each_that_finishes() {
    let now = Instant::now();
    let mut window = Window::new(now);
    let burst = fill(&mut window, now);
    assert_eq!(
        window.admit(now),
        Err(Overloaded::Busy { in_progress: 256 })
    );
    window.finished(now, burst[0]);
    assert_eq!(fill(&mut window, now).len(), 1);
}

#[test]
fn sagas_at_a_silent_step_count_only_for_the_backlog() {
    let now = Instant::now();
    let mut window = Window::new(now);
    window.limits.backlog_max = 1_000;
    fill(&mut window, now);

    let later = now + AWAY_AFTER;
    assert_eq!(fill(&mut window, later).len(), 1_000 - 256);
    assert_eq!(
        window.admit(later),
        Err(Overloaded::Backlog { waiting: 1_000 })
    );
    window.expire(later + AWAY_AFTER);
    assert!(window.sagas.is_empty());
}

#[test]
fn step_that_answers_slowly_is_not_away() {
    let now = Instant::now();
    let mut window = Window::new(now);
    fill(&mut window, now);
    // The outcome of a saga that is not in the window: the participant works off a backlog.
    window.answered(now + AWAY_AFTER - MS, STEP);
    assert!(window.admit(now + AWAY_AFTER).is_err());
}

#[test]
fn outcomes_that_come_only_with_acks_are_an_outage_until_an_event_arrives() {
    let now = Instant::now();
    let mut window = Window::new(now);
    window.limits.backlog_max = 1_000;
    window.rescued(now);
    assert_eq!(fill(&mut window, now).len(), 1_000);

    window.count_live(0);
    window.event_arrived(now);
    assert_eq!(fill(&mut window, now).len(), 256);
}

#[test]
fn backlog_leaves_a_quarter_of_the_permits_to_new_sagas() {
    let now = Instant::now();
    let mut window = Window::new(now);
    for _ in 0..window.room(now) {
        window.enter(now, Uuid::now_v7(), STEP, false);
    }
    window.timers_are_behind(now);
    assert_eq!(fill(&mut window, now).len(), 256 / 4);
}

#[test]
fn new_sagas_get_a_quarter_after_a_burst_of_timers() {
    let now = Instant::now();
    let mut window = Window::new(now);
    for _ in 0..600 {
        window.enter(now, Uuid::now_v7(), STEP, false);
    }
    assert_eq!(fill(&mut window, now).len(), 256 / 4);
}

#[test]
fn row_that_was_read_before_a_move_of_this_engine_is_ignored() {
    let now = Instant::now();
    let mut window = Window::new(now);
    let saga_id = start(&mut window, now).unwrap();
    window.enter(now, saga_id, "ship", false);
    window.found(now, saga_id, STEP, Some("pack"));
    let permits = window.unmoved_for(now, Duration::ZERO);
    assert_eq!(permits, [(saga_id, "ship".to_owned())]);
}

#[test]
fn events_are_late_from_a_missed_one_until_they_arrive_again() {
    let start = Instant::now();
    let at = |seconds| start + Duration::from_secs(seconds);
    let mut window = Window::new(start);
    assert!(!window.events_are_late(at(60)), "an idle engine");
    window.rescued(at(60));
    assert!(window.events_are_late(at(600)));
    window.event_arrived(at(601));
    assert!(!window.events_are_late(at(601)));

    // Some events arrive, and others do not.
    window.rescued(at(602));
    window.event_arrived(at(603));
    assert!(window.events_are_late(at(603)));
    for _ in 0..SIZE_MIN {
        window.enter(at(603), Uuid::now_v7(), "charge", true);
    }
    assert!(!window.events_are_late(at(603)), "a busy engine");
}
