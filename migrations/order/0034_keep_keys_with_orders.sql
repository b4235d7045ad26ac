-- Oldest program: schema 33
--
-- An idempotency key never expires, and is deleted with its order.
ALTER TABLE idempotency_keys ADD COLUMN order_id uuid REFERENCES orders ON DELETE CASCADE;
CREATE INDEX idempotency_keys_by_order ON idempotency_keys (order_id) WHERE order_id IS NOT NULL;
DROP INDEX idempotency_keys_expires_at;

-- `tercet why` looks for a key without knowing its caller, so the key comes first.
CREATE UNIQUE INDEX IF NOT EXISTS idempotency_keys_by_key ON idempotency_keys (key, tenant, method);
ALTER TABLE idempotency_keys
    DROP CONSTRAINT idempotency_keys_pkey,
    ADD CONSTRAINT idempotency_keys_by_key PRIMARY KEY USING INDEX idempotency_keys_by_key;

-- A response is JSON that begins with {"order":{"id":". Parsing all of it would be slower, and could fail in a
-- database that is not in UTF-8.
CREATE OR REPLACE FUNCTION idempotency_order_id(response bytea) RETURNS uuid
LANGUAGE sql IMMUTABLE AS $$
    SELECT CASE WHEN substring(response FOR 16) = '{"order":{"id":"'::bytea
                THEN encode(substring(response FROM 17 FOR 36), 'escape')::uuid END
$$;

-- A trigger, because a replica of an earlier release gives its keys one day, and deletes those that have expired.
CREATE OR REPLACE FUNCTION idempotency_keep() RETURNS trigger
LANGUAGE plpgsql AS $$
BEGIN
    NEW.order_id := idempotency_order_id(NEW.response);
    NEW.expires_at := 'infinity';
    RETURN NEW;
END $$;

CREATE TRIGGER answered BEFORE UPDATE OF response ON idempotency_keys FOR EACH ROW EXECUTE FUNCTION idempotency_keep();

-- Keys are stored under the caller's name, which changes when authentication is turned on or names callers by another
-- claim. The same key with the same customer, card and basket is a repeat under any name. Its claim gets a copy of the
-- first response, and so inserts no row of its own.
CREATE OR REPLACE FUNCTION idempotency_find_repeat() RETURNS trigger
LANGUAGE plpgsql SET enable_seqscan = off AS $$
DECLARE
    earlier idempotency_keys;
BEGIN
    SELECT * INTO earlier FROM idempotency_keys
     WHERE key = NEW.key AND method = NEW.method AND tenant <> NEW.tenant
       AND request_hash = NEW.request_hash AND (order_id IS NOT NULL) IS TRUE LIMIT 1;
    IF NOT FOUND THEN
        RETURN NEW;
    END IF;
    earlier.tenant := NEW.tenant;
    INSERT INTO idempotency_keys SELECT earlier.* ON CONFLICT DO NOTHING;
    RETURN NULL;
END $$;

CREATE TRIGGER claimed BEFORE INSERT ON idempotency_keys FOR EACH ROW
    WHEN (NEW.method = 'PlaceOrder' AND NEW.response IS NULL) EXECUTE FUNCTION idempotency_find_repeat();
