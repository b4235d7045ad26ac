-- The sums of the rows that `tercet archive` removed from stock_journal. With them, it still equals the stock.
CREATE TABLE archived_journal (
    sku            text COLLATE "C" PRIMARY KEY,
    on_hand_delta  bigint NOT NULL,
    reserved_delta bigint NOT NULL
);

GRANT SELECT ON archived_journal TO inventory_service;
