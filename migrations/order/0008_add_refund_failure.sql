ALTER TABLE orders
    -- Why a refund failed after it had succeeded; null again when the customer has the money.
    ADD COLUMN refund_failure  text,
    -- The version of the payment's event that set or cleared it: an older or repeated one is ignored.
    ADD COLUMN payment_version bigint NOT NULL DEFAULT 0;
