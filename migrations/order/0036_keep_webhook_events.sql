-- Oldest program: schema 33
--
-- Every instance queues an event for every endpoint that wants it, also for one that its own settings do not name yet.
-- The list is empty once an operator has discarded the endpoint, or moved its events to another.
ALTER TABLE webhook_endpoints ADD COLUMN event_types text[] NOT NULL DEFAULT '{}';

-- Retention skips the events that the webhooks are not known to have read, so that they can still be published again.
-- This holds for the purge of every release, none of which deletes an event of the last day.
CREATE OR REPLACE FUNCTION webhook_keep_unread() RETURNS trigger
LANGUAGE plpgsql AS $$
BEGIN
    RETURN CASE WHEN OLD.id > (SELECT checked_id FROM webhook_check) THEN NULL ELSE OLD END;
END $$;

CREATE TRIGGER webhook_keep_unread BEFORE DELETE ON outbox_events FOR EACH ROW
    WHEN (OLD.created_at < now() - interval '1 day') EXECUTE FUNCTION webhook_keep_unread();
