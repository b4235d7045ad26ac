-- Oldest program: schema 33
--
-- The letters and digits of each tracking number. In the array's JSON text, only the quotes between them are kept.
-- Building the index blocks writes to `orders`; the changelog says how a large shop builds it before.
CREATE INDEX IF NOT EXISTS orders_by_parcel ON orders USING gin (array_remove(string_to_array(regexp_replace(
        lower(jsonb_path_query_array(after_sale, '$.shipments[*].tracking_number')::text),
        '\\.|[^[:alnum:]"]', '', 'g'), '"'), ''))
    WITH (fastupdate = off) WHERE after_sale IS NOT NULL;
DROP INDEX IF EXISTS orders_by_tracking_number;
