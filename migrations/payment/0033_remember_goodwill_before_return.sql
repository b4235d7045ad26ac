-- Oldest program: schema 30
--
-- The goodwill when the latest return's refund began. If that refund fails, only later ones can have replaced it.
ALTER TABLE payments ADD COLUMN earlier_goodwill_minor bigint NOT NULL DEFAULT 0;
