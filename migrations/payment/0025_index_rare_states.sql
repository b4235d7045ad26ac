-- Oldest program: schema 15
--
-- Without it, the list of a rare state reads all payments. It blocks writes while it is built. For a large database,
-- build it before with CONCURRENTLY, as the changelog says.
CREATE INDEX IF NOT EXISTS payments_not_charged ON payments (status, created_at DESC, payment_id DESC)
    WHERE status <> 'CHARGED';
