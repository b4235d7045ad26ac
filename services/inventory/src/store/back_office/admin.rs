//! This service's part of the overview, the search by id and the audit log.

use tercet_admin::Queries;
use tercet_inventory_model::MODEL;

pub(crate) const QUERIES: Queries = Queries {
    figures: "
        SELECT count(*) AS sold_out_skus, (SELECT nullif(count(*), 0) FROM paused_skus) AS paused_skus
          FROM (SELECT FROM stock GROUP BY sku HAVING sum(on_hand) = sum(reserved)) AS sold_out",
    find_id: MODEL.find_id,
    audit_log: "SELECT at, actor, action, target, reason, detail FROM audit_entries",
};
