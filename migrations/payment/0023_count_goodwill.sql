-- Oldest program: schema 15
--
-- What the customer was granted beyond returns, as far as the other amounts no longer show it: for example an operator's
-- refund that failed, and that a lost dispute then paid. It is owed again if that dispute is reversed.
ALTER TABLE payments ADD COLUMN goodwill_minor bigint NOT NULL DEFAULT 0;
