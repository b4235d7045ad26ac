-- Oldest program: schema 14
--
-- Only the first open delivery of an order may be sent; "open" means not given up. The later ones are marked as
-- waiting, so that no lease reads them. Triggers keep the mark, because older programs and operators change rows too.
ALTER TABLE webhook_deliveries ADD COLUMN is_waiting boolean NOT NULL DEFAULT false;
UPDATE webhook_deliveries SET is_waiting = true
 WHERE id IN (SELECT id FROM (SELECT id, row_number() OVER (PARTITION BY order_id, endpoint ORDER BY id) AS place
                                FROM webhook_deliveries WHERE next_attempt_at IS NOT NULL) AS open
               WHERE place > 1);

-- The table is nearly empty until an endpoint fails, so its statistics and cached plans are wrong when it matters. The
-- functions therefore turn off scans and sorts, and ask for an order that only one index has. That is the reason for
-- `id + 0` and `-id`: the primary key has the order of `id` too. `IS TRUE` keeps a condition from choosing an index.
CREATE INDEX webhook_deliveries_first ON webhook_deliveries (endpoint, next_attempt_at, (id + 0)) WHERE NOT is_waiting;
CREATE INDEX webhook_deliveries_open ON webhook_deliveries (order_id, endpoint, (id + 0)) WHERE next_attempt_at IS NOT NULL;
CREATE INDEX webhook_deliveries_by_endpoint ON webhook_deliveries (endpoint, (-id));
-- Older programs need this one. With `id` in it, a plan from an empty table could scan all of it to find one id.
DROP INDEX webhook_deliveries_by_order;
CREATE INDEX webhook_deliveries_by_order ON webhook_deliveries (order_id, endpoint);

-- The lock keeps the earlier delivery until this one is committed, so that its removal finds this one.
CREATE FUNCTION webhook_mark_own() RETURNS trigger
LANGUAGE plpgsql SET enable_seqscan = off SET enable_sort = off SET enable_incremental_sort = off SET jit = off AS $$
BEGIN
    PERFORM FROM webhook_deliveries
      WHERE order_id = NEW.order_id AND endpoint = NEW.endpoint AND id + 0 < NEW.id AND next_attempt_at IS NOT NULL
      ORDER BY id + 0 DESC LIMIT 1 FOR SHARE;
    NEW.is_waiting := FOUND;
    RETURN NEW;
END $$;

-- The next open delivery waits for one that has 'joined' its order's queue, and no longer for one that has 'left' it.
CREATE FUNCTION webhook_mark_next() RETURNS trigger
LANGUAGE plpgsql SET enable_seqscan = off SET enable_sort = off SET enable_incremental_sort = off SET jit = off AS $$
DECLARE
    has_joined boolean := TG_ARGV[0] = 'joined';
    queue      text := CASE WHEN has_joined THEN NEW.endpoint ELSE OLD.endpoint END;
    later      record;
BEGIN
    LOOP
        SELECT ctid, is_waiting INTO later FROM webhook_deliveries
         WHERE order_id = OLD.order_id AND endpoint = queue AND id + 0 > OLD.id AND next_attempt_at IS NOT NULL
         ORDER BY id + 0 LIMIT 1;
        EXIT WHEN NOT FOUND OR (has_joined AND later.is_waiting);
        UPDATE webhook_deliveries SET is_waiting = has_joined
         WHERE ctid = later.ctid AND (endpoint = queue AND next_attempt_at IS NOT NULL) IS TRUE;
        EXIT WHEN FOUND; -- otherwise another transaction has changed it meanwhile
    END LOOP;
    RETURN NULL;
END $$;

CREATE TRIGGER queued BEFORE INSERT ON webhook_deliveries FOR EACH ROW EXECUTE FUNCTION webhook_mark_own();
CREATE TRIGGER requeued BEFORE UPDATE OF endpoint, next_attempt_at ON webhook_deliveries FOR EACH ROW
    WHEN (NEW.next_attempt_at IS NOT NULL AND (OLD.next_attempt_at IS NULL OR OLD.endpoint <> NEW.endpoint))
    EXECUTE FUNCTION webhook_mark_own();
CREATE TRIGGER requeued_ahead AFTER UPDATE OF endpoint, next_attempt_at ON webhook_deliveries FOR EACH ROW
    WHEN (NEW.next_attempt_at IS NOT NULL AND (OLD.next_attempt_at IS NULL OR OLD.endpoint <> NEW.endpoint))
    EXECUTE FUNCTION webhook_mark_next('joined');
CREATE TRIGGER given_up_or_moved AFTER UPDATE OF endpoint, next_attempt_at ON webhook_deliveries FOR EACH ROW
    WHEN (NOT OLD.is_waiting AND OLD.next_attempt_at IS NOT NULL
          AND (NEW.next_attempt_at IS NULL OR OLD.endpoint <> NEW.endpoint))
    EXECUTE FUNCTION webhook_mark_next('left');
CREATE TRIGGER deleted AFTER DELETE ON webhook_deliveries FOR EACH ROW
    WHEN (NOT OLD.is_waiting AND OLD.next_attempt_at IS NOT NULL)
    EXECUTE FUNCTION webhook_mark_next('left');

-- Two deliveries that were queued concurrently may both lack the mark, so the lease still checks which is the first.
CREATE FUNCTION webhook_lease(endpoint_name text, count_max bigint, lease interval) RETURNS SETOF webhook_deliveries
LANGUAGE plpgsql SET enable_seqscan = off SET enable_sort = off SET enable_incremental_sort = off SET jit = off AS $$
BEGIN
    RETURN QUERY
    UPDATE webhook_deliveries SET attempts = attempts + 1, lease_until = now() + lease
     WHERE id = ANY (ARRAY(
           SELECT id FROM webhook_deliveries it
            WHERE endpoint = endpoint_name AND NOT is_waiting AND next_attempt_at <= now() AND lease_until <= now()
              AND NOT EXISTS (SELECT FROM webhook_endpoints
                               WHERE name = endpoint_name AND (is_disabled OR throttled_until > now()))
              AND id = (SELECT id FROM webhook_deliveries
                         WHERE order_id = it.order_id AND endpoint = it.endpoint AND next_attempt_at IS NOT NULL
                         ORDER BY id + 0 LIMIT 1)
            ORDER BY next_attempt_at, id + 0 LIMIT count_max FOR UPDATE SKIP LOCKED))
    RETURNING *;
END $$;

CREATE FUNCTION webhook_delete(delivery bigint) RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off SET enable_sort = off SET enable_incremental_sort = off SET jit = off AS $$
BEGIN
    DELETE FROM webhook_deliveries WHERE id = delivery;
END $$;

CREATE FUNCTION webhook_postpone(delivery bigint, endpoint_name text, failure text, wait interval, retry_for interval)
RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off SET enable_sort = off SET enable_incremental_sort = off SET jit = off AS $$
BEGIN
    UPDATE webhook_deliveries
       SET next_attempt_at = CASE WHEN queued_at > now() - retry_for THEN now() + wait END,
           error = failure, lease_until = now()
     WHERE id = delivery AND (endpoint = endpoint_name AND next_attempt_at IS NOT NULL) IS TRUE;
END $$;
