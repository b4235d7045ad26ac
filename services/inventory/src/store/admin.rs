//! This service's part of the overview, the search by id and the audit log.

use tercet_admin::Queries;

pub(crate) const QUERIES: Queries = Queries {
    figures: "
        SELECT count(*) AS sold_out_skus
          FROM (SELECT FROM stock GROUP BY sku HAVING sum(on_hand) = sum(reserved)) AS sold_out",
    find_id: "
        SELECT 'ORDER', order_id::text FROM reservations WHERE id = $2
         UNION ALL SELECT 'SKU', sku FROM stock_journal WHERE adjustment_id = $2
         UNION ALL SELECT 'SKU', sku FROM stock WHERE sku = $1",
    audit_log: "SELECT at, actor, action, target, reason, detail FROM audit_entries",
};
