-- What happens to a charge later, without a request of ours: refunds that fail, refunds on the
-- processor's own page, and disputes. NOT VALID only skips the scan of rows that cannot violate the rule.
ALTER TABLE payments
    ADD COLUMN owed_minor         bigint NOT NULL DEFAULT 0, -- of failed refunds: the customer waits for it
    ADD COLUMN repaid_minor       bigint NOT NULL DEFAULT 0, -- paid to the customer without the processor
    ADD COLUMN disputed_minor     bigint NOT NULL DEFAULT 0, -- withdrawn by disputes that are open
    ADD COLUMN charged_back_minor bigint NOT NULL DEFAULT 0, -- withdrawn by disputes that were lost
    ADD COLUMN refund_failure     text,                      -- why the latest refund failed
    ADD CONSTRAINT payments_later_amounts
        CHECK (least(owed_minor, repaid_minor, disputed_minor, charged_back_minor) >= 0) NOT VALID,
    DROP CONSTRAINT payments_refunded_by_status,
    ADD CONSTRAINT payments_refunded_by_status CHECK (status <> 'REFUNDED'
        OR refunded_minor + repaid_minor + charged_back_minor >= captured_minor) NOT VALID;

CREATE INDEX payments_owed ON payments (created_at DESC, payment_id DESC) WHERE owed_minor > 0;

-- FAILED: it had succeeded. The refund of an undo is REFUSED only when a smaller one replaces it.
ALTER TABLE refunds
    DROP CONSTRAINT refunds_status,
    ADD CONSTRAINT refunds_status
        CHECK (status IN ('OPEN', 'SUCCEEDED', 'REFUSED', 'FAILED')) NOT VALID;

CREATE INDEX refunds_payment ON refunds (payment_id);

-- The processor's refunds that moved money and are no SUCCEEDED row of `refunds`: those that Tercet did
-- not request, and those that failed.
CREATE TABLE processor_refunds (
    id           text PRIMARY KEY,                     -- the processor's
    payment_id   uuid NOT NULL REFERENCES payments (payment_id),
    refund_id    uuid,                                 -- ours, from its metadata
    amount_minor bigint NOT NULL,
    status       text NOT NULL,
    created_at   timestamptz NOT NULL,                 -- by the processor's clock
    recorded_at  timestamptz NOT NULL DEFAULT now(),
    updated_at   timestamptz NOT NULL DEFAULT now(),
    CONSTRAINT processor_refunds_amount CHECK (amount_minor > 0),
    CONSTRAINT processor_refunds_status CHECK (status IN ('SUCCEEDED', 'FAILED'))
);

CREATE INDEX processor_refunds_payment ON processor_refunds (payment_id);

-- Without inquiries, which move no money.
CREATE TABLE disputes (
    id           text PRIMARY KEY,                     -- the processor's
    payment_id   uuid NOT NULL REFERENCES payments (payment_id),
    amount_minor bigint NOT NULL,
    status       text NOT NULL,
    reason       text NOT NULL,
    created_at   timestamptz NOT NULL,                 -- by the processor's clock
    recorded_at  timestamptz NOT NULL DEFAULT now(),
    updated_at   timestamptz NOT NULL DEFAULT now(),
    CONSTRAINT disputes_amount CHECK (amount_minor > 0),
    CONSTRAINT disputes_status CHECK (status IN ('OPEN', 'WON', 'LOST'))
);

CREATE INDEX disputes_payment ON disputes (payment_id);
CREATE INDEX disputes_open ON disputes (id) WHERE status = 'OPEN';

ALTER TABLE ledger_entries
    DROP CONSTRAINT ledger_entries_account,
    ADD CONSTRAINT ledger_entries_account CHECK (account IN (
        'PROCESSOR', 'ORDERS',
        'DISPUTES',                             -- what open disputes have withdrawn
        'CHARGEBACKS',                          -- what lost disputes have withdrawn
        'BANK')) NOT VALID;                     -- what was paid without the processor

-- Beside payments_post, so that a charge does not pay for it. No statement changes the columns of both.
CREATE FUNCTION payments_post_later() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    repaid       bigint := NEW.repaid_minor - OLD.repaid_minor;
    disputed     bigint := NEW.disputed_minor - OLD.disputed_minor;
    charged_back bigint := NEW.charged_back_minor - OLD.charged_back_minor;
BEGIN
    INSERT INTO ledger_entries (payment_id, version, account, amount_minor, currency)
    SELECT NEW.payment_id, NEW.version, account, amount, NEW.currency
      FROM (VALUES ('ORDERS', repaid), ('BANK', -repaid), ('PROCESSOR', -disputed - charged_back),
                   ('DISPUTES', disputed), ('CHARGEBACKS', charged_back)) AS entry (account, amount)
     WHERE amount <> 0;
    RETURN NULL;
END
$$;

CREATE TRIGGER payments_post_later
    AFTER UPDATE OF repaid_minor, disputed_minor, charged_back_minor ON payments
    FOR EACH ROW EXECUTE FUNCTION payments_post_later();

ALTER TABLE gateway_attempts
    ADD COLUMN request_id text,                 -- the processor's, for its support
    DROP CONSTRAINT gateway_attempts_operation,
    ADD CONSTRAINT gateway_attempts_operation CHECK (operation IN ('CREATE_INTENT', 'CONFIRM', 'CANCEL',
        'RETRIEVE_INTENT', 'FIND_INTENTS', 'REFUND', 'LIST_REFUNDS', 'LIST_DISPUTES')) NOT VALID;

ALTER TABLE operator_actions
    DROP CONSTRAINT operator_actions_action,
    ADD CONSTRAINT operator_actions_action CHECK (action IN ('REFUND_PART', 'DOUBT', 'REPAYMENT'));

GRANT SELECT, INSERT, UPDATE ON processor_refunds, disputes TO payment_service;
