-- One action on many sagas or dead letters. An item is processed under its job's row lock, in the order of
-- `position`, so no lease is needed and the rate limit holds for all instances together.
CREATE TABLE bulk_jobs (
    id               uuid        PRIMARY KEY,
    action           text        NOT NULL,
    selection        text        NOT NULL,
    item_limit       integer     NOT NULL,
    state            text        NOT NULL DEFAULT 'PREPARED',
    matched_count    bigint      NOT NULL,
    item_count       integer     NOT NULL,
    done_count       integer     NOT NULL DEFAULT 0,
    actor            text        NOT NULL DEFAULT '',
    reason           text        NOT NULL DEFAULT '',
    items_per_second integer     NOT NULL DEFAULT 0,
    next_item_at     timestamptz,
    created_at       timestamptz NOT NULL DEFAULT now(),
    started_at       timestamptz,
    ended_at         timestamptz,
    CONSTRAINT bulk_jobs_action CHECK (action IN ('RETRY', 'TURN_BACK', 'REDRIVE')),
    CONSTRAINT bulk_jobs_state CHECK (state IN ('PREPARED', 'RUNNING', 'FINISHED', 'CANCELLED')),
    CONSTRAINT bulk_jobs_running_has_an_item
        CHECK (state <> 'RUNNING' OR (done_count < item_count AND next_item_at IS NOT NULL))
);
CREATE INDEX bulk_jobs_by_time ON bulk_jobs (created_at DESC, id DESC);
CREATE INDEX bulk_jobs_running ON bulk_jobs (id) WHERE state = 'RUNNING';

-- No foreign key leads to a saga or a dead letter: each is deleted by its own retention.
CREATE TABLE bulk_job_items (
    job_id         uuid    NOT NULL REFERENCES bulk_jobs ON DELETE CASCADE,
    position       integer NOT NULL,                    -- from 1, without gaps
    saga_id        uuid,
    order_id       uuid,
    dead_letter_id bigint,
    summary        text    NOT NULL,                    -- its state when the job was prepared
    result         text    NOT NULL DEFAULT 'PENDING',
    detail         text    NOT NULL DEFAULT '',
    PRIMARY KEY (job_id, position),
    CONSTRAINT bulk_job_items_one_target CHECK ((saga_id IS NULL) <> (dead_letter_id IS NULL)),
    CONSTRAINT bulk_job_items_result CHECK (result IN ('PENDING', 'ACCEPTED', 'CHANGED', 'REFUSED', 'FAILED'))
);

GRANT SELECT, INSERT, UPDATE, DELETE ON bulk_jobs TO order_service;
GRANT SELECT, INSERT, UPDATE ON bulk_job_items TO order_service;
