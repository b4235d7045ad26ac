INSERT INTO stock (product, available, ttl)
VALUES ('mug', 1000, DEFAULT),
       ('teapot', 500, DEFAULT),
       -- So short that a slow card lets the reservation expire, and is refunded.
       ('ticket', 100, '2 s')
ON CONFLICT DO NOTHING;
