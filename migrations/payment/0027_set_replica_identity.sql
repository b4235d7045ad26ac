-- Oldest program: schema 15
--
-- These tables have no primary key. In a publication, such as one FOR ALL TABLES, PostgreSQL refuses to update or
-- delete the rows of a table without a replica identity.
ALTER TABLE processor_event_cursor REPLICA IDENTITY FULL;
ALTER TABLE archived_movements REPLICA IDENTITY FULL;
ALTER TABLE archived_processor_ids REPLICA IDENTITY FULL;
