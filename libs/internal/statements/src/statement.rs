//! One statement that is made of several parts.
//!
//! Placing an order writes to the tables of the service, the saga engine, the outbox and the idempotency keys. A
//! statement for each would cost a round trip each, while the transaction keeps its locks. So each library adds its
//! write as a common table expression (CTE), and the caller sends them together.
//!
//! A library does not know the other parts. It numbers its placeholders from `$1`, and they are renumbered here. It
//! reads its own result by the [`Column`] that it got when it added the part.

use std::{fmt::Write as _, marker::PhantomData, mem};

use sqlx::{
    Arguments as _, AssertSqlSafe, Decode, Encode, PgConnection, Postgres, Row as _, Type,
    error::BoxDynError,
    postgres::{PgArguments, PgRow},
};

/// The writes of several libraries, sent as `WITH part, part SELECT result, result`.
///
/// All parts have one snapshot: a part sees the writes of another only by reading its CTE, and no row may be written
/// twice. CTEs that a [result](Self::select) reads run in the order of the results, and all others afterwards.
#[derive(Debug, Default)]
pub struct Statement {
    ctes: String,
    results: Vec<&'static str>,
    /// Each with the text of its error.
    requirements: Vec<(Column<bool>, &'static str)>,
    arguments: PgArguments,
    /// The first argument that could not be encoded.
    error: Option<BoxDynError>,
}

impl Statement {
    /// A statement without parts.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds one or more CTEs, `name AS (…), other AS (…)`, whose names no other part has. Bind all their arguments
    /// to the returned part.
    ///
    /// Each part numbers its placeholders from `$1`. Any `$` before a digit is a placeholder, also within quotes.
    /// `ctes` is SQL, so it must never contain input.
    pub fn with(&mut self, ctes: &str) -> Part<'_> {
        let separator = if self.ctes.is_empty() { "WITH " } else { ",\n" };
        self.ctes.push_str(separator);
        push_renumbered(&mut self.ctes, ctes, self.arguments.len());
        Part(self)
    }

    /// Adds a result: an expression without placeholders, such as `ARRAY(SELECT id FROM saved)`.
    pub fn select<T>(&mut self, expression: &'static str) -> Column<T> {
        self.results.push(expression);
        Column(self.results.len() - 1, PhantomData)
    }

    /// Adds a result that must be true, for a write whose caller does not see the [`Results`]. If it is not,
    /// [`execute`](Self::execute) returns `violation` as an [`sqlx::Error::Decode`], and the transaction must be
    /// rolled back.
    pub fn require(&mut self, condition: &'static str, violation: &'static str) {
        let column = self.select(condition);
        self.requirements.push((column, violation));
    }

    /// Sends the statement, unless it is empty. The same parts have the same text, so it is prepared once.
    pub async fn execute(mut self, conn: &mut PgConnection) -> sqlx::Result<Results> {
        if self.ctes.is_empty() && self.results.is_empty() {
            return Ok(Results(None));
        }
        let requirements = mem::take(&mut self.requirements);
        // All rows, not the first: outside a transaction, a failed commit is reported after the row.
        let results = Results(self.fetch_all(conn, None).await?.pop());
        for (column, violation) in requirements {
            if !results.get(column)? {
                return Err(sqlx::Error::Decode(violation.into()));
            }
        }
        Ok(results)
    }

    /// Sends the statement, and returns the rows of the CTE with this name. Requirements are not checked.
    pub async fn rows_of(
        self,
        conn: &mut PgConnection,
        cte: &'static str,
    ) -> sqlx::Result<Vec<PgRow>> {
        self.fetch_all(conn, Some(cte)).await
    }

    async fn fetch_all(
        self,
        conn: &mut PgConnection,
        cte: Option<&str>,
    ) -> sqlx::Result<Vec<PgRow>> {
        if let Some(error) = self.error {
            return Err(sqlx::Error::Encode(error));
        }
        let selected = cte.map_or_else(|| self.results.join(", "), |cte| format!("* FROM {cte}"));
        let sql = self.ctes + "\nSELECT " + &selected;
        let query = sqlx::query_with(AssertSqlSafe(sql), self.arguments);
        query.fetch_all(conn).await
    }
}

/// The part of a [`Statement`] that was added last.
#[derive(Debug)]
pub struct Part<'a>(&'a mut Statement);

impl Part<'_> {
    /// Binds the part's next placeholder.
    #[allow(clippy::return_self_not_must_use, reason = "the last call of a chain")]
    pub fn bind<'v>(self, value: impl Encode<'v, Postgres> + Type<Postgres>) -> Self {
        if let Err(error) = self.0.arguments.add(value) {
            self.0.error.get_or_insert(error);
        }
        self
    }
}

/// The position of a result of type `T` in the [`Results`] of its statement.
#[derive(Debug)]
pub struct Column<T>(usize, PhantomData<fn() -> T>);

impl<T> Clone for Column<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Column<T> {}

/// What a [`Statement`] has returned.
#[derive(Debug)]
pub struct Results(Option<PgRow>);

impl Results {
    /// The value of a result that was added to this statement.
    pub fn get<'r, T>(&'r self, column: Column<T>) -> sqlx::Result<T>
    where
        T: Decode<'r, Postgres> + Type<Postgres>,
    {
        let row = self.0.as_ref().ok_or(sqlx::Error::RowNotFound)?;
        row.try_get(column.0)
    }
}

/// Appends `part` to `sql`, and adds `offset` to the number of each placeholder.
fn push_renumbered(sql: &mut String, part: &str, offset: usize) {
    let mut pieces = part.split('$');
    sql.extend(pieces.next());
    for piece in pieces {
        let digits = piece.bytes().take_while(u8::is_ascii_digit).count();
        let (number, rest) = piece.split_at(digits);
        // Writing to a string cannot fail.
        let _ = match number.parse::<usize>() {
            Ok(number) => write!(sql, "${}{rest}", number + offset),
            Err(_) => write!(sql, "${piece}"),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::push_renumbered;

    #[test]
    fn only_placeholders_are_renumbered() {
        let mut sql = String::new();
        push_renumbered(&mut sql, "$1::int, $10, '$.a', $$ü$$, 12, $1", 9);
        assert_eq!(sql, "$10::int, $19, '$.a', $$ü$$, 12, $10");
    }
}
