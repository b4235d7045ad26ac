-- Oldest program: schema 15
--
-- The command of the latest return. Its refund has the saga's id and the origin PERSON, so the worker of an older program
-- refunds the right amount too.
ALTER TABLE payments
    ADD COLUMN return_saga_id uuid,
    ADD COLUMN return_step text,
    ADD COLUMN return_command_id text;
