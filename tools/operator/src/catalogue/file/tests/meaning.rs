//! No file's meaning is changed without a word.

use super::*;

fn imported(file: &str, arguments: &[&str]) -> Vec<String> {
    items(&read_with(file, arguments).unwrap())
}

fn refusal(file: &str, arguments: &[&str]) -> String {
    match read_with(file, arguments) {
        Ok(file) => format!("{:?}", file.problems.check("it").unwrap_err().details),
        Err(error) => error.to_string(),
    }
}

#[test]
fn variations_follow_their_parent_wherever_it_stands() {
    let file = read(
        "ID,Type,SKU,Name,Published,Regular price,Parent
1,variation,A,Early,1,5,id:9
2,variable,PENDING,Pending,2,,
3,variation,B,Of pending,1,5,PENDING
4,variable,,Scheduled,-1,,
5,variation,,Of scheduled,1,5,id:4
6,variable,SOLD,Sold,1,,
7,variation,C,Of sold,1,5,SOLD
8,variation,D,Orphan,1,5,id:77
9,variable,,Private,0,,
",
    );
    assert_eq!(items(&file), ["C|Of sold|500 EUR|-", "D|Orphan|500 EUR|-"]);
    assert_eq!(remarks(&file)["not_published"].as_array().unwrap().len(), 3);
    assert_eq!(remarks(&file)["no_parent"], json!([9]));
}

fn retired(file: &ProductFile) -> Vec<String> {
    let products = file.items().map(|item| item.unwrap().product);
    let retired = products.filter(Product::retired);
    retired.map(|product| product.sku).collect()
}

#[test]
fn unpublished_row_retires_its_product_and_changes_nothing_else() {
    let plain = "sku,name,price,stock,status\nHOOK-1,New name,9,7,Unpublished\nNEW,New,1,1,draft\nA,Pot,1,1,\n";
    let shopify = "Handle,Title,Variant SKU,Variant Price,Status\nhook,Hook,HOOK-1,0,archived\npot,Pot,A,1,active\n";
    let derived = "Handle,Title,Variant SKU,Variant Price,Status\nhook-1,Hook,H,2,draft\npot,Pot,A,1,active\n";
    let woocommerce = "ID,Type,SKU,Name,Published,Regular price,Parent\n1,variation,HOOK-1,Hook,1,5,id:2\n\
                       2,variable,,Hooks,0,,\n3,simple,A,Pot,1,1,\n";
    for text in [plain, shopify, derived, woocommerce] {
        let file = read(text);
        assert_eq!(retired(&file), ["HOOK-1"], "{text}");
        assert_eq!(items(&file)[1..], ["HOOK-1|Hook|400 EUR|-"], "{text}");
        assert_eq!(file.count, 2, "{text}");
    }
}

#[test]
fn sku_that_a_published_row_has_too_is_not_retired() {
    let file = read(
        "Handle,Title,Variant SKU,Variant Price,Status\nold,Old,HOOK-1,4,archived\nnew,New,HOOK-1,5,active\n",
    );
    assert_eq!(items(&file), ["HOOK-1|New|500 EUR|-"]);
}

#[test]
fn only_the_product_that_a_row_means_is_retired() {
    let by_handle =
        "Handle,Title,Variant SKU,Variant Price,Status\nlamp-1,Old lamp,OLD,2,archived\n";
    let without_note = "Notes,sku,name,price,status\nold,A,Pot,1,draft\n,HOOK-1,Hook,4,\n";
    let elsewhere = "sku,location,stock,active\nLAMP-1,North,4,yes\nHOOK-1,South,0,no\n";
    for (text, option) in [
        (by_handle, "--currency=EUR"),
        (without_note, "--currency=EUR"),
        (elsewhere, "--location=North"),
    ] {
        assert_eq!(
            retired(&read_with(text, &[option]).unwrap()),
            [""; 0],
            "{text}"
        );
    }
}

#[test]
fn further_variants_have_the_title_and_the_status_of_their_product() {
    let file = "Title,SKU,Size,Price,Visible
Old cap,CAP-S,S,9,No
,CAP-L,L,9,
Apron,APRON-S,S,25,
,APRON-L,L,27,
Bag,BAG-S,S,5,No
,BAG-M,M,5,Yes
,BAG-L,L,5,
";
    let options = [
        "--currency=EUR",
        "--column=name=Title",
        "--column=name=Size",
    ];
    assert_eq!(
        imported(file, &options),
        [
            "APRON-L|Apron - L|2700 EUR|-",
            "APRON-S|Apron - S|2500 EUR|-",
            "BAG-M|Bag - M|500 EUR|-"
        ]
    );
}

#[test]
fn variations_with_three_attributes_get_different_names() {
    let file =
        "Type,SKU,Name,Regular price,Attribute 1 value(s),Attribute 2 value(s),Attribute 3 value(s)
variation,A,Sock,5,Red,S,\"1\\,5 m\"
variation,B,Cap - L,5,L,,
simple,C,Bag,5,\"Jute, Hemp\",,
";
    assert_eq!(
        items(&read(file)),
        [
            "A|Sock - Red, S, 1,5 m|500 EUR|-",
            "B|Cap - L|500 EUR|-",
            "C|Bag|500 EUR|-"
        ]
    );
}

#[test]
fn zero_is_no_count_where_the_shop_sells_without_stock() {
    let shopify = read("Handle,Title,Variant Inventory Tracker,Variant Inventory Qty,Variant Inventory Policy,Variant Price
a,A,,0,deny,1
b,B,,-4,deny,1
c,C,shopify,0,continue,1
d,D,shopify,0,deny,1
e,E,shopify,3,continue,1
f,F,,6,deny,1
");
    let counts = |file: &ProductFile| {
        file.items()
            .map(|it| it.unwrap().on_hand)
            .collect::<Vec<_>>()
    };
    assert_eq!(
        counts(&shopify),
        [None, None, None, Some(0), Some(3), Some(6)]
    );
    assert_eq!(shopify.items().last().unwrap().unwrap().exported, Some(6));
    assert_eq!(
        (
            &remarks(&shopify)["untracked"],
            &remarks(&shopify)["backorders"]
        ),
        (&json!([2, 3, 7]), &json!([4]))
    );
    let woocommerce = "SKU,Name,In stock?,Stock,Backorders allowed?,Regular price\nA,A,backorder,0,notify,1\nB,B,0,,0,1\nC,C,1,,0,1\n";
    assert_eq!(counts(&read(woocommerce)), [None, Some(0), None]);
}

#[test]
fn stocktake_and_price_list_change_only_their_columns() {
    let stocktake = read_with("sku,stock\nHOOK-1,7\nNEW,2\n", &[]).unwrap();
    assert_eq!(items(&stocktake), ["HOOK-1|Hook|400 EUR|7"]);
    assert_eq!(remarks(&stocktake), json!({ "unknown_sku": [3] }));
    let prices = "sku,price\nHOOK-1,4.50\nLAMP-1,900\n";
    assert_eq!(
        imported(prices, &[]),
        ["HOOK-1|Hook|450 EUR|-", "LAMP-1|Lamp|900 JPY|-"]
    );
    assert!(refusal(prices, &["--currency=EUR"]).contains("sold in JPY"));
}

#[test]
fn locations_are_summed_or_chosen() {
    assert_eq!(
        imported(INVENTORY, &[]),
        ["HOOK-1|Hook|400 EUR|3", "LAMP-1|Lamp|400 JPY|8"]
    );
    assert_eq!(
        imported(INVENTORY, &["--location=shed"])[0],
        "HOOK-1|Hook|400 EUR|4"
    );
    assert!(refusal(INVENTORY, &["--location=Barn"]).contains("\"Market\", \"Shed\""));
    let list = "sku,warehouse,qty\nHOOK-1,A,2\nHOOK-1,B,5\n";
    assert_eq!(imported(list, &[]), ["HOOK-1|Hook|400 EUR|7"]);
    assert!(refusal(&format!("{list}HOOK-1,A,1\n"), &[]).contains("is also the SKU of row 2"));
    let columns = "Handle,Title,SKU,Shed,Market\nhook,Hook,HOOK-1,2,not stocked\n";
    assert!(refusal(columns, &[]).contains("--column stock="));
    assert_eq!(
        imported(columns, &["--column=stock=Shed", "--column=stock=Market"]),
        ["HOOK-1|Hook|400 EUR|2"]
    );
}

#[test]
fn printed_guess_reads_the_columns_of_other_programs() {
    for (file, expected) in [
        ("Internal Reference,Name,Sales Price,Cost,Quantity On Hand\nA,Tin,4.20,2,11\n", "A|Tin|420 EUR|11"),
        (
            "Token,Item Name,Variation Name,SKU,Price,Archived,Current Quantity Shed,Current Quantity Market\nx,Tin,Red,A,4.20,N,5,6\n",
            "A|Tin - Red|420 EUR|11",
        ),
        (
            "Name;Reference;Price (tax excl.);Price (tax incl.);Quantity;Status\nTin;A;3.50;4.20;11;1\nOld;B;1;1;1;0\n",
            "A|Tin|420 EUR|11",
        ),
        (
            "ID,Typ,Artikelnummer,Name,Veröffentlicht,Lager,Angebotspreis,Regulärer Preis,Übergeordnetes Produkt
1,simple,A,Tin,1,11,\"4,20\",5,\n2,variable,P,Cap,0,,,,\n3,variation,B,Cap,1,1,,5,P\n",
            "A|Tin|420 EUR|11",
        ),
    ] {
        let error = refusal(file, &[]);
        let guesses = error.split_once("add ").and_then(|it| it.1.rsplit_once(';')).expect(&error).0;
        let guesses = guesses.split("--column ").skip(1);
        let guesses: Vec<String> = guesses.map(|it| format!("--column={}", it.trim().replace('\'', ""))).collect();
        let arguments: Vec<&str> = guesses.iter().map(String::as_str).chain(["--currency=EUR"]).collect();
        assert_eq!(imported(file, &arguments), [expected], "{error}");
    }
    let half = ["--currency=EUR", "--column=regular-price=Regulärer Preis"];
    let half = read_with("SKU,Name,Veröffentlicht,Regulärer Preis\n", &half).unwrap();
    assert_eq!(half.suggestion(), "--column published='Veröffentlicht'");
    assert!(refusal(PLAIN, &["--column=stock=Counted"]).contains("no column counted"));
    assert!(refusal(PLAIN, &["--column=colour=Name"]).contains("ROLE is sku"));
}

#[test]
fn export_that_passes_for_a_plain_list_sells_nothing_hidden() {
    let file = read(
        "sku,name,product_online,price,special_price,Current Stock\nA,Tin,1,5,4,1\nB,Old,2,5,,1\n",
    );
    assert_eq!(items(&file), ["A|Tin|500 EUR|-"]);
    assert_eq!(
        remarks(&file),
        json!({ "not_published": [3], "unused_sale": [2], "no_stock": [2] })
    );
    assert_eq!(file.suggestion(), "--column stock='Current Stock'");
    assert_eq!(
        items(&read("TITLE,PRICE,CURRENCY_CODE,SKU\nTin,5,USD,A\n")),
        ["A|Tin|500 USD|-"]
    );
}

#[test]
fn prices_are_rounded_only_if_asked() {
    let file = "sku;name;price;currency\nA;Tin;7,5630;EUR\nB;Cup;0,9950;EUR\nC;Pot;2,50;EUR\nD;Mat;8,50;JPY\n";
    assert!(refusal(file, &[]).contains("add --round"));
    let file = read_with(file, &["--round"]).unwrap();
    assert_eq!(
        items(&file),
        [
            "A|Tin|756 EUR|-",
            "B|Cup|100 EUR|-",
            "C|Pot|250 EUR|-",
            "D|Mat|9 JPY|-"
        ]
    );
    assert_eq!(remarks(&file)["rounded"], json!([2, 3, 5]));
}

#[test]
fn cell_without_a_value_is_refused_where_its_column_is_used() {
    let file = |row: &str| format!("sku,name,price,stock,notes\nA,Cup,5,1,#N/A\n{row}\n");
    for (row, expected) in [
        (
            "B,#N/A,5,1,",
            "column name: \\\"#N/A\\\" is the error of a formula",
        ),
        (
            "B,Pot,5,#UNCALCULATED!,",
            "column stock: the cell is a formula whose result",
        ),
        (
            "B,Pot,#MERGED!,1,",
            "column price: the cell is merged with the cell above",
        ),
    ] {
        let refusal = refusal(&file(row), &["--currency=EUR"]);
        assert!(refusal.contains(expected), "{refusal}");
    }
    for row in [
        "Total,,#UNCALCULATED!,,",
        ",Total,,#UNCALCULATED!,",
        "#MERGED!,,,,",
    ] {
        assert_eq!(
            imported(&file(row), &["--currency=EUR"]),
            ["A|Cup|500 EUR|1"]
        );
    }
    let uncounted = file("B,Pot,5,#UNCALCULATED!,");
    assert_eq!(
        imported(&uncounted, &["--currency=EUR", "--no-stock"]).len(),
        2
    );
}

#[test]
fn code_page_is_refused_unless_it_is_named() {
    let polish = b"sku;name;price\r\nA;\xa3y\xbfka;5\r\nB;Kubek \xbf\xf3\xb3ty;5\r\n";
    let refusal = read_with(polish, &["--currency=EUR"])
        .err()
        .unwrap()
        .to_string();
    assert!(
        refusal.contains("row 2") && refusal.contains("--encoding"),
        "{refusal}"
    );
    let file = read_with(polish, &["--currency=EUR", "--encoding=1250"]).unwrap();
    assert_eq!(
        items(&file),
        ["A|Łyżka|500 EUR|-", "B|Kubek żółty|500 EUR|-"]
    );
}

#[test]
fn heading_says_what_its_numbers_are() {
    let euros = ["--currency", "EUR"];
    for heading in [
        "Price (EUR)",
        "Price €",
        "price in EUR",
        "Price[€]",
        "Price*",
    ] {
        let file = format!("sku,name,{heading}\nA,Pot,5\n");
        assert_eq!(imported(&file, &euros), ["A|Pot|500 EUR|-"], "{heading}");
    }
    for (file, cause) in [
        (
            "sku,name,Price $\nA,Pot,5\n",
            "is in $ by its heading, not in EUR",
        ),
        (
            "sku,name,Price (USD)\nA,Pot,5\n",
            "is in USD by its heading",
        ),
        ("sku,Price %\nHOOK-1,5\n", "is in % by its heading"),
        ("sku,Stock +/-\nHOOK-1,5\n", "is a change, not a count"),
    ] {
        let refusal = refusal(file, &euros);
        assert!(refusal.contains(cause), "{refusal}");
    }
    let both = "sku,name,Price (USD),Price\nA,Pot,6,5\n";
    assert_eq!(imported(both, &euros), ["A|Pot|500 EUR|-"]);
}
