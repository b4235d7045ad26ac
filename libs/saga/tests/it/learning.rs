//! What a saga keeps from the replies to its steps.

use std::convert::Infallible;

use tercet_saga::{Saga, Step, Verdict, testing::Dialogue};

/// It learns the names of the steps that have succeeded. Each command shows what it has learned by then.
struct Purchase;

impl Saga for Purchase {
    const NAME: &str = "purchase";
    type Data = String;
    type Command = String;
    type Local = Infallible;
    type Reply = Verdict;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::<Self>::compensatable("quote", |learned| format!("quote [{learned}]"))
                .undo(|learned| format!("withdraw [{learned}]")),
            Step::<Self>::compensatable("book", |learned| format!("book [{learned}]"))
                .nothing_to_undo(),
            Step::<Self>::pivot("pay", |learned| format!("pay [{learned}]")),
        ]
    }

    fn learn_from(step: &str, learned: &mut String, _reply: &Verdict) {
        learned.push_str(step);
        learned.push(';');
    }
}

#[test]
fn later_steps_get_what_was_learned_and_undos_do_not() {
    let mut saga = Dialogue::start::<Purchase>(String::new());
    saga.asks("quote []".to_owned()).answer(Verdict::Succeeded);
    saga.asks("book [quote;]".to_owned())
        .answer(Verdict::Succeeded);
    saga.asks("pay [quote;book;]".to_owned())
        .answer(Verdict::refused("DECLINED", "the card was declined"));
    saga.asks("withdraw []".to_owned());
    assert_eq!(saga.instance().learned.as_deref(), Some("quote;book;"));
}
