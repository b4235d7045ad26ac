CREATE TABLE IF NOT EXISTS invoices (
    number  bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    payment uuid NOT NULL
);
