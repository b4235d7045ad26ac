-- Oldest program: schema 15
ALTER TABLE installation
    ADD COLUMN marked_at    timestamptz,   -- when the mark was noticed
    ADD COLUMN topic        text,          -- where it has published, also after the outbox is purged
    ADD COLUMN took_over_at timestamptz;   -- the last start with TERCET_TAKE_OVER_TOPICS

-- Release 0.1.10 stored no time with a mark. It was before the first event of a later transaction.
UPDATE installation AS it
   SET marked_at = coalesce((SELECT min(created_at) - interval '1 s' FROM outbox_events AS event
                              WHERE age(event.xmin) BETWEEN 0 AND age(it.xmin) - 1 AND aggregate_version = 1), now())
 WHERE location LIKE '% restored';

-- `pg_restore --clean` of an earlier release's dump leaves them behind.
DROP TABLE IF EXISTS installation_stamps;
DROP FUNCTION IF EXISTS installation_stamp;

-- Shows a restored dump also if it has got the same OIDs, as on a new server. Its two rows were written by different
-- transactions, and the latest one stores its own xmin. A restore inserts both again, so that no longer holds. A standby,
-- pg_upgrade and VACUUM FULL keep xmin. The table has no key, so that pg_repack, which inserts rows again too, skips it.
CREATE TABLE installation_stamps (
    is_latest  boolean NOT NULL,
    written_by text
);
ALTER TABLE installation_stamps REPLICA IDENTITY FULL;

DO $$
BEGIN
    INSERT INTO installation_stamps VALUES (false);
EXCEPTION WHEN OTHERS THEN RAISE;   -- This makes the block a subtransaction, which has an id of its own.
END $$;
INSERT INTO installation_stamps VALUES (true);
UPDATE installation_stamps SET written_by = xmin::text WHERE is_latest;

-- A trigger, because earlier releases set and remove the mark too.
CREATE FUNCTION installation_stamp() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    -- The first update gives the row the xmin that the second one stores.
    UPDATE installation_stamps SET written_by = NULL WHERE is_latest;
    UPDATE installation_stamps SET written_by = xmin::text WHERE is_latest;
    IF NEW.marked_at IS NOT DISTINCT FROM OLD.marked_at THEN
        NEW.marked_at := CASE WHEN NEW.location LIKE '% restored' THEN now() END;
    END IF;
    IF NEW.location IS NULL THEN
        NEW.topic := NULL;
        NEW.took_over_at := NULL;
    END IF;
    RETURN NEW;
END $$;
CREATE TRIGGER installation_stamp BEFORE UPDATE OF location ON installation FOR EACH ROW EXECUTE FUNCTION installation_stamp();

GRANT UPDATE (topic, took_over_at) ON installation TO payment_service;
GRANT SELECT, UPDATE ON installation_stamps TO payment_service;
