-- What `tercet archive` leaves of a payment: its movements of money, for the audit and for reconciliation.
-- Every payment has a 'charge', of 0 if nothing was captured.
CREATE TABLE archived_movements (
    category    text        NOT NULL,
    payment_id  uuid        NOT NULL,
    refund_id   uuid,
    status      text        NOT NULL,
    currency    text        NOT NULL,
    moved_minor bigint      NOT NULL,
    asked_at    timestamptz NOT NULL,
    known_at    timestamptz NOT NULL
);
CREATE INDEX archived_movements_by_payment ON archived_movements (payment_id);

-- The sums of the archived ledger entries.
CREATE TABLE archived_ledger (
    account      text   NOT NULL,
    currency     text   NOT NULL,
    amount_minor bigint NOT NULL,
    entries      bigint NOT NULL,
    PRIMARY KEY (account, currency)
);

CREATE OR REPLACE VIEW ledger_accounts AS
    SELECT account, currency, sum(amount_minor)::bigint AS balance_minor, sum(entries)::bigint AS entries
      FROM (SELECT account, currency, amount_minor, 1 AS entries FROM ledger_entries
             UNION ALL
            SELECT account, currency, amount_minor, entries FROM archived_ledger) AS all_entries
     GROUP BY account, currency;

-- An order database that is restored from a very old backup sends an archived payment's charge again. Its
-- command guard is gone and its idempotency key has expired, so the card would be charged twice.
CREATE FUNCTION payments_reject_archived() RETURNS trigger LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
    IF EXISTS (SELECT FROM archived_movements WHERE payment_id = NEW.payment_id) THEN
        RAISE EXCEPTION 'payment % is archived', NEW.payment_id
              USING ERRCODE = 'unique_violation', CONSTRAINT = 'payments_pkey', TABLE = 'payments';
    END IF;
    RETURN NULL;
END
$$;

-- After the insert, which waits for a transaction that is archiving the same payment.
CREATE TRIGGER payments_reject_archived AFTER INSERT ON payments
    FOR EACH ROW EXECUTE FUNCTION payments_reject_archived();

GRANT SELECT ON archived_movements, archived_ledger TO payment_service;
