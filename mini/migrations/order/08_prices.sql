CREATE TABLE prices (
    product text PRIMARY KEY,
    cents   bigint NOT NULL CHECK (cents > 0) -- of one unit
);
INSERT INTO prices VALUES ('mug', 2500), ('teapot', 4000), ('ticket', 2500);
