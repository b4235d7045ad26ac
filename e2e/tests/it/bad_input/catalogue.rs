//! Invalid requests to `CatalogueService` and `StockBatchService`.

use prost::Message;
use tercet_contracts::{
    catalogue::{BATCH_MAX, NAME_CHARS_MAX, ON_HAND_MAX, v1 as pb},
    inventory::v1::{
        BatchGetStockRequest, CountReplacement, CountStockRequest, ReplaceCountsRequest, StockCount,
    },
};
use tercet_grpc_status::Code;

use super::{
    known::{KnownData, SKU},
    table::{Due, MethodTable, Table, long},
};

const NO_PRODUCT: Due = Due(Code::NotFound, "PRODUCT_NOT_FOUND");
const EXISTS: Due = Due(Code::AlreadyExists, "PRODUCT_EXISTS");
/// No order of these tests has it.
const OTHER: &str = "SCALE-POCKET";
const NOT_SKUS: [&str; 4] = [
    "",
    "A B",
    "茶\0",
    "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx",
];

/// The table of a request with an actor and a reason.
macro_rules! by_operator {
    ($method:literal, $valid:expr) => {{
        let mut valid = $valid;
        (valid.actor, valid.reason) = ("ann".into(), "new range".into());
        Table::new($method, valid)
            .none_of("actor", ["", "a\0"], |it, bad| it.actor = bad.into())
            .none_of("reason", [" ", &long(501)], |it, bad| {
                it.reason = bad.into()
            })
    }};
}

fn with_sku<M: Message + Clone>(table: Table<M>, sku: impl Fn(&mut M) -> &mut String) -> Table<M> {
    table
        .none_of("sku", NOT_SKUS, |it, bad| *sku(it) = bad.into())
        .refused("an unknown SKU", NO_PRODUCT, &[], |it| {
            *sku(it) = "NONE".into();
        })
}

fn with_product<M: Message + Clone>(
    table: Table<M>,
    path: &str,
    product: impl Fn(&mut M) -> &mut pb::Product,
) -> Table<M> {
    let names = [" ", "a\0", &long(NAME_CHARS_MAX + 1)];
    let field = |name| format!("{path}.{name}");
    table
        .none_of(&field("sku"), NOT_SKUS, |it, bad| {
            product(it).sku = bad.into();
        })
        .none_of(&field("name"), names, |it, bad| {
            product(it).name = bad.into();
        })
        .none_of(&field("currency"), ["", "eur", "ISK"], |it, bad| {
            product(it).currency = bad.into();
        })
        .none_of(&field("unit_price_minor"), [0, -1], |it, bad| {
            product(it).unit_price_minor = bad;
        })
}

fn product() -> pb::Product {
    pb::Product {
        sku: "BAD-INPUT-NEW".into(),
        name: "Cup".into(),
        currency: "EUR".into(),
        unit_price_minor: 1_250,
        retired: None,
    }
}

pub(super) fn tables(known: &KnownData) -> Vec<MethodTable> {
    let get = pb::GetProductRequest { sku: OTHER.into() };
    let get = Table::new("tercet.catalogue.v1.CatalogueService/GetProduct", get);
    let list = pb::ListCatalogueRequest::default();
    let list = Table::new("tercet.catalogue.v1.CatalogueService/ListCatalogue", list);
    let retire = by_operator!(
        "tercet.catalogue.v1.CatalogueService/RetireProduct",
        pb::RetireProductRequest {
            sku: OTHER.into(),
            ..Default::default()
        }
    );
    let restore = by_operator!(
        "tercet.catalogue.v1.CatalogueService/RestoreProduct",
        pb::RestoreProductRequest {
            sku: OTHER.into(),
            ..Default::default()
        }
    );
    let foreign = [&known.pages.products];
    vec![
        with_sku(get, |it| &mut it.sku).done(),
        list.pages(foreign, |it| &mut it.page_size, |it| &mut it.page_token)
            .done(),
        with_sku(retire, |it| &mut it.sku).done(),
        with_sku(restore, |it| &mut it.sku).done(),
        create(),
        update(),
        import(),
        batch_get_stock(),
        count_stock(),
        replace_counts(),
    ]
}

fn create() -> MethodTable {
    let table = by_operator!(
        "tercet.catalogue.v1.CatalogueService/CreateProduct",
        pb::CreateProductRequest {
            product: Some(product()),
            ..Default::default()
        }
    );
    let all = [
        "product.sku",
        "product.name",
        "product.currency",
        "product.unit_price_minor",
    ];
    with_product(table, "product", |it| it.product.get_or_insert_default())
        .bad("no product", all, |it| it.product = None)
        .refused("a SKU in use", EXISTS, &[], |it| {
            it.product.get_or_insert_default().sku = SKU.into();
        })
        .done()
}

fn update() -> MethodTable {
    let table = by_operator!(
        "tercet.catalogue.v1.CatalogueService/UpdateProduct",
        pb::UpdateProductRequest {
            sku: OTHER.into(),
            name: Some("Scale".into()),
            unit_price_minor: Some(2_500),
            currency: "EUR".into(),
            ..Default::default()
        }
    );
    with_sku(table, |it| &mut it.sku)
        .none_of("name", ["", "a\nb"], |it, bad| it.name = Some(bad.into()))
        .none_of("unit_price_minor", [0, -1], |it, bad| {
            it.unit_price_minor = Some(bad);
        })
        .none_of("currency", ["", "EURO"], |it, bad| it.currency = bad.into())
        .bad("no change", ["name", "currency"], |it| {
            (it.name, it.unit_price_minor) = (None, None);
        })
        .done()
}

fn import() -> MethodTable {
    let other = pb::Product {
        sku: OTHER.into(),
        ..product()
    };
    let table = by_operator!(
        "tercet.catalogue.v1.CatalogueService/ImportProducts",
        pb::ImportProductsRequest {
            products: vec![product(), other],
            ..Default::default()
        }
    );
    // The first product is valid, and must not be stored either.
    with_product(table, "products[1]", |it| &mut it.products[1])
        .none_of("products", [0, BATCH_MAX + 1], |it, count| {
            it.products.resize(count, product());
        })
        .bad("a SKU twice", ["products[1]"], |it| {
            it.products[1] = product();
        })
        .done()
}

fn batch_get_stock() -> MethodTable {
    let valid = BatchGetStockRequest {
        skus: vec![SKU.into()],
    };
    let first: Vec<String> = (0..20).map(|index| format!("skus[{index}]")).collect();
    let first: [&str; 20] = std::array::from_fn(|index| first[index].as_str());
    Table::new("tercet.inventory.v1.StockBatchService/BatchGetStock", valid)
        .none_of("skus[0]", NOT_SKUS, |it, bad| it.skus[0] = bad.into())
        .none_of("skus", [0, BATCH_MAX + 1], |it, count| {
            it.skus.resize(count, SKU.into());
        })
        .bad("more violations than fit into a header", first, |it| {
            it.skus = vec![String::new(); BATCH_MAX];
        })
        .done()
}

fn count_stock() -> MethodTable {
    let count = || StockCount {
        sku: OTHER.into(),
        on_hand: 7,
    };
    by_operator!(
        "tercet.inventory.v1.StockBatchService/CountStock",
        CountStockRequest {
            counts: vec![count()],
            ..Default::default()
        }
    )
    .none_of("counts[0].sku", NOT_SKUS, |it, bad| {
        it.counts[0].sku = bad.into();
    })
    .none_of("counts[0].on_hand", [-1, ON_HAND_MAX + 1], |it, bad| {
        it.counts[0].on_hand = bad;
    })
    .none_of("counts", [0, BATCH_MAX + 1], |it, length| {
        it.counts.resize(length, count());
    })
    .bad("a SKU twice", ["counts[1]"], |it| it.counts.push(count()))
    .done()
}

fn replace_counts() -> MethodTable {
    let count = || CountReplacement {
        sku: OTHER.into(),
        on_hand: 7,
        expected_on_hand: 3,
    };
    by_operator!(
        "tercet.inventory.v1.StockCountService/ReplaceCounts",
        ReplaceCountsRequest {
            counts: vec![count()],
            ..Default::default()
        }
    )
    .none_of("counts[0].sku", NOT_SKUS, |it, bad| {
        it.counts[0].sku = bad.into();
    })
    .none_of("counts[0].on_hand", [-1, ON_HAND_MAX + 1], |it, bad| {
        it.counts[0].on_hand = bad;
    })
    .none_of("counts", [0, BATCH_MAX + 1], |it, length| {
        it.counts.resize(length, count());
    })
    .bad("a SKU twice", ["counts[1]"], |it| it.counts.push(count()))
    .done()
}
