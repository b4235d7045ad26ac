-- Oldest program: schema 15
--
-- Stripe limits an account's reads, so all instances together follow one schedule.
ALTER TABLE processor_event_cursor ADD COLUMN challenges_polled_at timestamptz NOT NULL DEFAULT 'epoch';
