use proptest::{
    collection::vec,
    prelude::*,
    sample::select,
    test_runner::{Config, RngSeed},
};
use serde_json::{Value, json};
use tercet_contracts::catalogue::{is_sku, parse_name};

use super::*;

mod meaning;

const PLAIN: &str =
    "sku,name,price,stock\n007,Grüner Tee,1234.50,12\nMUG,Baker’s mug – large,8.90,\n";
const PLAIN_ITEMS: [&str; 2] = [
    "007|Grüner Tee|123450 EUR|12",
    "MUG|Baker’s mug – large|890 EUR|-",
];

const SHOPIFY: &str = "\
Handle,Title,Body (HTML),Published,Option1 Name,Option1 Value,Option2 Value,Variant SKU,Variant Inventory Qty,Variant Price,Image Src,Status
clay-pot,Clay Pot,\"<p>Small, brown,\nround, and light</p>\",true,Title,Default Title,,,3,34.00,a.jpg,active
apron,Apron,,false,Size,X Large,Blue,,2,25.00,b.jpg,active
apron,,,,,S/M,Blue,,-1,24.00,,
apron,,,,,Child,Red,'0042,0,19.00,,
apron,,,,,,,,,,c.jpg,
old-tray,Old Tray,,true,Size,Small,,,1,5.00,,archived
old-tray,,,,,Large,,,1,6.00,,
sticker,Sticker,,true,Title,Default Title,,,9,0.00,,active
whisk,Whisk,,true,Title,Default Title,,WH 1/2,4,7.50,,active
";

const INVENTORY: &str = "\
Handle,Title,Option1 Value,SKU,Location,Committed (not editable),Available (not editable),On hand (current),On hand (new)
hook,Hook,Default Title,HOOK-1,Shed,2,4,6,
hook,Hook,Default Title,HOOK-1,Market,0,-1,-1,
lamp,Lamp,Default Title,LAMP-1,Shed,1,1,2,9
lamp,Lamp,Default Title,LAMP-1,Market,not stocked,not stocked,not stocked,
bib,Bib,S,,Shed,0,1,1,
";

const WOOCOMMERCE: &str = "\u{feff}\
ID,Type,SKU,Name,Published,\"Date sale price ends\",Stock,\"Sale price\",\"Regular price\",Parent
10,variable,tin,Tin,1,,30,,,
11,variation,,\"Tin - Red\",1,,parent,,\"6,50\",tin
12,\"simple, virtual\",course,\"Tea &amp; cake course\",1,,,40,45,
13,simple,pot,Pot,1,2027-01-31,'-2,30,34,
14,simple,draft,Draft,'-1,,,,5,
15,external,book,Book,1,,,,12,
16,grouped,set,Set,1,,,,,
";

fn read(file: impl AsRef<[u8]>) -> ProductFile {
    read_with(file, &["--currency=EUR"]).unwrap()
}

/// The catalogue has HOOK-1 in euros and LAMP-1 in yen.
fn read_with(file: impl AsRef<[u8]>, arguments: &[&str]) -> anyhow::Result<ProductFile> {
    let command = Options::augment_args(clap::Command::new("it").no_binary_name(true));
    let options =
        clap::FromArgMatches::from_arg_matches(&command.try_get_matches_from(arguments)?)?;
    let mut file = ProductFile::read(file.as_ref(), &options, drop)?;
    let products =
        [("HOOK-1", "Hook", "EUR"), ("LAMP-1", "Lamp", "JPY")].map(|(sku, name, currency)| {
            let (sku, name, currency) = (sku.to_owned(), name.to_owned(), currency.to_owned());
            (
                sku.clone(),
                Product {
                    sku,
                    name,
                    currency,
                    unit_price_minor: 400,
                    retired: Some(false),
                },
            )
        });
    file.check(products.into())?;
    Ok(file)
}

fn items(file: &ProductFile) -> Vec<String> {
    file.problems.check("it").unwrap();
    let line = |item: Item| {
        let (it, stock) = (
            item.product,
            item.on_hand.map_or("-".to_owned(), |it| it.to_string()),
        );
        format!(
            "{}|{}|{} {}|{stock}",
            it.sku, it.name, it.unit_price_minor, it.currency
        )
    };
    file.items().map(Result::unwrap).map(line).collect()
}

fn problems(file: impl AsRef<[u8]>) -> Vec<String> {
    let details = read(file).problems.check("it").unwrap_err().details;
    details
        .iter()
        .map(|(row, what)| format!("{row}: {what}"))
        .collect()
}

/// The rows of each remark.
fn remarks(file: &ProductFile) -> Value {
    let Value::Object(remarks) = json!(file.remarks) else {
        panic!()
    };
    remarks
        .into_iter()
        .map(|(name, rows)| (name, rows["first_rows"].clone()))
        .collect()
}

#[test]
fn usual_ways_of_saving_give_the_same_products() {
    let german =
        "SKU;Name;Price;Stock\r\n'007;Grüner Tee;1.234,50 €;12\r\nMUG;Baker’s mug – large;8,9;\r\n";
    let utf16 = format!("\u{feff}{}", PLAIN.replace(',', "\t"));
    let files = [
        PLAIN.into(),
        format!("\u{feff}{}", PLAIN.replace('\n', "\r")).into_bytes(),
        format!("sep=;\r\n{german}").into_bytes(),
        utf16.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        PLAIN
            .replace(',', " , ")
            .replace("007", "=\"007\"")
            .into_bytes(),
        PLAIN
            .replace("Grüner Tee", "\"Grüner\r\nTee\"")
            .into_bytes(),
        format!("Our prices\n\n{PLAIN},,,\nTotal,,1243.40,12\nValid until May\n").into_bytes(),
        PLAIN
            .replace("MUG", "price,stock,sku,name\n8.90,,MUG")
            .replace(",8.90,\n", "\n")
            .into_bytes(),
    ];
    for file in files {
        assert_eq!(
            items(&read(&file)),
            PLAIN_ITEMS,
            "{}",
            String::from_utf8_lossy(&file)
        );
    }
}

#[test]
fn rows_that_are_not_products_are_named() {
    let file = read(
        "Our prices\nsku,name,price,stok\n17,Total eclipse tea,5,1\nSum,,5,1\nTotal,1 item,5,1\n,Grand total,5,1\n",
    );
    assert_eq!(items(&file), ["17|Total eclipse tea|500 EUR|-"]);
    assert_eq!(
        remarks(&file),
        json!({ "note": [1], "total": [4, 5, 6], "no_stock": [3] })
    );
    assert_eq!(file.ignored_columns(), ["stok"]);
}

#[test]
fn every_bad_value_is_reported_with_row_column_and_remedy() {
    let file = "SKU,Name,Price,Currency,Stock,Retired
Z,Fine,1.50,,,
Y Y,,0,,-1,maybe
4.00638E+12,EAN,2,Euro,2.5,
Z,Again,\"3,50\",,,
W,Unquoted,8,90,,,
V,Yen,8.50,JPY,,
U;Other delimiter;5;EUR;;
";
    let found = problems(file);
    let expected = [
        "row 3: column SKU: \"Y Y\" is not a SKU; use 1 to 40 of",
        "row 3: column Name: \"\" must not be empty; correct the name",
        "row 3: column Price: \"0\" must be more than 0; write a price such as 8.90",
        "row 3: column Stock: \"-1\" must be 0 to 1000000000; write the units",
        "row 3: column Retired: \"maybe\" is neither yes nor no;",
        "row 4: column SKU: \"4.00638E+12\" was rounded by a spreadsheet; format the column as text",
        "row 4: column Currency: \"Euro\" is not a currency; write its ISO 4217 code",
        "row 4: column Stock: \"2.5\" is not a whole number;",
        "row 5: column Price: \"3,50\" has a decimal comma, but \"1.50\" in row 2 has a decimal point;",
        "row 5: column SKU: \"Z\" is also the SKU of row 2;",
        "row 6: has 7 cells, but the header has 6; put quotes",
        "row 7: column Price: \"8.50\" has more than the 0 decimals of JPY;",
        "row 8: column SKU: \"U;Other delimiter;5;EUR;;\" is not a SKU",
        "row 8: column Name",
        "row 8: column Price: \"\" is not a price",
    ];
    assert_eq!(found.len(), expected.len(), "{found:#?}");
    for (found, expected) in found.iter().zip(expected) {
        assert!(found.starts_with(expected), "{found}");
    }
}

#[test]
fn damaged_files_lose_no_row_silently() {
    for (rows, expected) in [
        (
            "A,12.50,3\n",
            "row 2: has 3 cells, but the header has 4; its name is a number",
        ),
        (
            ",Total eclipse mug,5,1\n",
            "row 2: column sku: \"\" is not a SKU",
        ),
        (
            "A,Mug,5,+5\n",
            "row 2: column stock: \"+5\" is a change, not a count",
        ),
        (
            "A,\"Mug,5,1\nB,\"Cup\",6,1\n",
            "row 2: column 2: a quote is not closed",
        ),
        (
            "A,Mug,5,\"1\nB,Cup,6,1\n",
            "row 2: column 4: a quote is not closed",
        ),
        (
            "A,Mug,5,1\nB,Cup,1",
            "row 3: has 3 cells, but the header has 4; the file seems cut off",
        ),
    ] {
        let found = problems(format!("sku,name,price,stock\n{rows}"));
        assert!(found[0].starts_with(expected), "{found:?}");
    }
}

#[test]
fn description_with_lines_and_numbers_is_no_open_quote() {
    let header = "sku,description,name,price,stock\n";
    let file = read(format!("{header}A,\"Sizes:\n36,38,40,42\",Apron,5,1\n"));
    assert_eq!(items(&file), ["A|Apron|500 EUR|1"]);
    let found = problems(format!("{header}A,\"Long,Apron,5,1\nB,\"Short\",Bib,6,1\n"));
    assert!(
        found[0].starts_with("row 2: column 2: a quote is not closed"),
        "{found:?}"
    );
}

#[test]
fn ambiguous_price_follows_a_later_row_or_is_refused() {
    let file = "sku;name;price\nA;Stove;1.234\n";
    assert!(problems(file)[0].ends_with("add --decimal point or --decimal comma"));
    assert_eq!(
        items(&read(format!("{file}B;Cup;2,50\n")))[0],
        "A|Stove|123400 EUR|-"
    );
}

#[test]
fn file_without_header_or_currency_is_refused_as_a_whole() {
    for (file, expected) in [
        (
            "sku,name,price\n",
            "it has no column for the currency; add --currency",
        ),
        ("sku,name,cost\n", "the header in row 1 lacks price"),
        (
            "sku,name,price,Price\n",
            "the header in row 1 has the column price twice",
        ),
        ("Kennung,Name,Betrag\n", "--column sku="),
        ("PK\x03\x04", "save the sheet as CSV"),
    ] {
        let error = ProductFile::read(file.as_bytes(), &Options::default(), drop).unwrap_err();
        assert!(
            error.is::<Problem>() && error.to_string().contains(expected),
            "{error}"
        );
    }
}

#[test]
fn only_the_first_problems_are_kept() {
    let rows = (0..1_500).rev().map(|number| format!("S{number},,1\n"));
    let file = read(rows.fold("sku,name,price\n".to_owned(), |file, row| file + &row));
    let failure = file.problems.check("it").unwrap_err();
    assert!(
        failure
            .what
            .contains("1500 problems, of which the first 1000")
    );
    assert_eq!(
        (&*failure.details[0].0, &*failure.details[999].0),
        ("row 2", "row 1001")
    );
}

/// The SKUs are literal: another rule would duplicate the products of earlier imports.
#[test]
fn shopify_variants_become_products_with_stable_skus() {
    let renamed = SHOPIFY
        .replace("Handle,", "URL handle,")
        .replace("Variant Inventory Qty", "Inventory quantity")
        .replace("Variant ", "");
    for file in [read(SHOPIFY), read(renamed)] {
        let expected = [
            "0042|Apron - Child / Red|1900 EUR|0",
            "APRON.SM.BLUE-345DB2EE|Apron - S/M / Blue|2400 EUR|0",
            "APRON.X_LARGE.BLUE|Apron - X Large / Blue|2500 EUR|2",
            "CLAY-POT|Clay Pot|3400 EUR|3",
            "WH_12-FCD48191|Whisk|750 EUR|4",
        ];
        assert_eq!(items(&file), expected);
        let expected = json!({
            "image": [6], "not_published": [7, 8], "no_price": [9],
            "derived_sku": [2, 3, 4], "replaced_sku": [10], "negative_stock": [4],
        });
        assert_eq!((file.format(), remarks(&file)), (Format::Shopify, expected));
    }
}

#[test]
fn long_and_foreign_handles_get_different_skus() {
    let long = "a".repeat(50);
    let rows = [
        format!("{long}1"),
        format!("{long}2"),
        "緑茶".into(),
        "紅茶".into(),
    ];
    let rows = rows.map(|handle| format!("{handle},Tea,5\n")).concat();
    assert_eq!(
        items(&read(format!("Handle,Title,Variant Price\n{rows}"))).len(),
        4
    );
}

#[test]
fn shopify_variants_that_share_a_sku_get_derived_ones() {
    let rows = "Handle,Title,Option1 Value,Variant SKU,Variant Price\nbib,Bib,S,B1,5\nbib,,M,B2,5\nbib,,L,B1,6\n";
    let file = read(rows);
    assert_eq!(
        items(&file),
        [
            "B2|Bib - M|500 EUR|-",
            "BIB.L|Bib - L|600 EUR|-",
            "BIB.S|Bib - S|500 EUR|-"
        ]
    );
    assert_eq!(remarks(&file)["shared_sku"], json!([2, 4]));
    assert!(problems(format!("{rows}bib,,L,B1,7\n"))[0].contains("is also the SKU of row 4"));
}

#[test]
fn shopify_variant_away_from_its_title_is_refused() {
    let found = problems(format!("{SHOPIFY}apron,,,,,Huge,,,1,9.00,,\n"));
    assert_eq!(found.len(), 1);
    assert!(
        found[0].starts_with("row 11: column Handle: \"apron\" has no title"),
        "{found:?}"
    );
}

#[test]
fn woocommerce_products_and_variations_are_read() {
    let file = read(WOOCOMMERCE);
    let expected = [
        "WC-11|Tin - Red|650 EUR|-",
        "course|Tea & cake course|4000 EUR|-",
        "pot|Pot|3400 EUR|0",
    ];
    assert_eq!(items(&file), expected);
    let expected = json!({
        "parent": [2, 8], "not_published": [6], "other_type": [7], "derived_sku": [3],
        "sale": [4], "scheduled_sale": [5], "negative_stock": [5], "no_stock": [3, 4],
    });
    assert_eq!(
        (file.format(), remarks(&file)),
        (Format::WooCommerce, expected)
    );
}

proptest! {
    #![proptest_config(Config { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

    #[test]
    fn damaged_file_is_refused_or_has_only_valid_products(
        file in select(&[PLAIN, SHOPIFY, INVENTORY, WOOCOMMERCE][..]),
        edits in vec((any::<prop::sample::Index>(), select(&b",;\"'\n\r\0 -.09a\xff"[..]), any::<bool>()), 1..6),
    ) {
        let mut bytes = file.as_bytes().to_vec();
        for (at, byte, is_inserted) in edits {
            let at = at.index(bytes.len());
            bytes.splice(at..at + usize::from(!is_inserted), [byte]);
        }
        match read_with(bytes, &["--currency=EUR"]) {
            Err(error) => prop_assert!(error.is::<Problem>(), "{error}"),
            Ok(file) if file.problems.check("it").is_err() => {}
            Ok(file) => {
                let products: Vec<_> = file.items().map(|it| it.unwrap().product).collect();
                prop_assert_eq!(products.len(), file.count);
                prop_assert!(products.is_sorted_by(|one, next| one.sku < next.sku));
                for it in products {
                    prop_assert!(is_sku(&it.sku) && parse_name(&it.name).is_ok() && it.unit_price_minor > 0, "{it:?}");
                }
            }
        }
    }
}
