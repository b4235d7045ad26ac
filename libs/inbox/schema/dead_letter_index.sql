-- Redriven dead letters are kept, so counting and listing the others must not read them.
CREATE INDEX IF NOT EXISTS dead_letters_open ON dead_letters (id) INCLUDE (consumer) WHERE redriven_at IS NULL;
