//! The columns of each format, `--column`, and guesses for other names.

use serde::{Deserialize, Serialize};
use tercet_money::Currency;
use tercet_spreadsheet::text::letters;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Column {
    Sku,
    Name,
    Price,
    Currency,
    Stock,
    /// The stock when the file was exported.
    Exported,
    /// Of an export, and only for its reader.
    Unshipped,
    Location,
    Retired,
    Handle,
    Option1,
    Option2,
    Option3,
    Status,
    Published,
    Tracker,
    Backorders,
    InStock,
    OnHand,
    NewOnHand,
    Id,
    Type,
    Parent,
    Attribute,
    SalePrice,
    SaleStarts,
    SaleEnds,
}

/// Each column with its names, the preferred one first.
pub(super) type Names = &'static [(Column, &'static [&'static str])];

pub(crate) const EXPORTED: &str = "stock at export";
pub(crate) const UNSHIPPED: &str = "unshipped";

/// The last two are for the exports of other shops, which pass for a plain list.
#[rustfmt::skip]
pub(super) const PLAIN: Names = &[
    (Column::Sku, &["sku"]),
    (Column::Name, &["name", "product name", "title"]),
    (Column::Price, &["price", "unit price"]),
    (Column::Currency, &["currency", "currency code"]),
    (Column::Stock, &["stock", "on hand", "quantity", "qty"]),
    (Column::Exported, &[EXPORTED]),
    (Column::Unshipped, &[UNSHIPPED]),
    (Column::Location, &["location", "warehouse"]),
    (Column::Retired, &["retired", "archived"]),
    (Column::Published, &["published", "visible", "is visible", "enabled", "active", "active (0/1)", "product online", "status"]),
    (Column::SalePrice, &["sale price", "special price", "discount value", "discount amount", "discount percent"]),
];

/// Shopify has renamed its columns, and files of both kinds are in use.
#[rustfmt::skip]
pub(super) const SHOPIFY: Names = &[
    (Column::Handle, &["Handle", "URL handle"]),
    (Column::Name, &["Title"]),
    (Column::Price, &["Variant Price", "Price"]),
    (Column::Sku, &["Variant SKU", "SKU"]),
    (Column::Stock, &["Stock", "Variant Inventory Qty", "Inventory quantity"]),
    (Column::Option1, &["Option1 Value"]),
    (Column::Option2, &["Option2 Value"]),
    (Column::Option3, &["Option3 Value"]),
    (Column::Status, &["Status"]),
    (Column::Published, &["Published", "Published on online store"]),
    (Column::Tracker, &["Variant Inventory Tracker", "Inventory tracker"]),
    (Column::Backorders, &["Variant Inventory Policy", "Continue selling when out of stock", "Inventory policy"]),
];

#[rustfmt::skip]
pub(super) const SHOPIFY_INVENTORY: Names = &[
    (Column::Handle, &["Handle", "URL handle"]),
    (Column::Sku, &["SKU"]),
    (Column::Stock, &["Stock", "Available (not editable)", "Available", "On hand (current)", "On hand"]),
    (Column::OnHand, &["On hand (current)", "On hand"]),
    (Column::NewOnHand, &["On hand (new)"]),
    (Column::Location, &["Location"]),
    (Column::Option1, &["Option1 Value"]),
    (Column::Option2, &["Option2 Value"]),
    (Column::Option3, &["Option3 Value"]),
];

pub(super) const WOOCOMMERCE: Names = &[
    (Column::Sku, &["SKU"]),
    (Column::Name, &["Name"]),
    (Column::Price, &["Regular price"]),
    (Column::Id, &["ID"]),
    (Column::Type, &["Type"]),
    (Column::Parent, &["Parent"]),
    (Column::Attribute, &[ATTRIBUTE]),
    (Column::Stock, &["Stock"]),
    (Column::InStock, &["In stock?"]),
    (Column::Backorders, &["Backorders allowed?"]),
    (Column::Published, &["Published"]),
    (Column::SalePrice, &["Sale price"]),
    (Column::SaleStarts, &["Date sale price starts"]),
    (Column::SaleEnds, &["Date sale price ends"]),
];

/// Stands for `Attribute 1 value(s)` and its successors.
const ATTRIBUTE: &str = "attribute";

/// A column, and the [`letters`] of what other programs and languages call it. `*` stands for any text. A guess is
/// only ever suggested.
#[rustfmt::skip]
const GUESSES: &[(&str, &[&str])] = &[
    ("sku", &["productcode*", "itemcode", "code", "internalreference", "defaultcode", "reference", "référence", "referencia",
        "artikelnummer", "artnr", "ugs", "cod", "itemnumber", "articlenumber", "partnumber"]),
    ("name", &["itemname", "variationname", "product", "item", "nom", "nombre", "nome", "naam", "bezeichnung", "artikelname"]),
    ("regular-price", &["regulärerpreis", "tarifrégulier", "precionormal", "prezzodilistino", "reguliereprijs"]),
    ("price", &["salesprice", "listprice", "sellingprice", "retailprice", "pricetaxincl*", "finalprice", "pricetaxexcl*",
        "preis", "verkaufspreis", "prix", "precio", "prezzo", "prijs"]),
    ("stock", &["currentquantity*", "qtyonhand", "quantityonhand", "qtyavailable", "currentstock*", "stockquantity", "inventory",
        "count", "counted", "bestand", "lager", "menge", "quantité", "inventario", "magazzino", "voorraad"]),
    ("published", &["veröffentlicht", "publié", "publicado", "pubblicato", "gepubliceerd"]),
];

/// Only with `regular-price`.
#[rustfmt::skip]
const WOOCOMMERCE_GUESSES: &[(&str, &[&str])] = &[
    ("sale-price", &["angebotspreis", "tarifpromo", "preciorebajado", "prezzoinofferta", "actieprijs"]),
    ("date-sale-price-starts", &["datumandemangebotspreisbeginnt", "datededébutdepromo", "díaenqueempieza*"]),
    ("date-sale-price-ends", &["datumandemangebotspreisendet", "datedefindepromo", "díaenquetermina*"]),
    ("type", &["typ", "tipo"]),
    ("parent", &["übergeordnetesprodukt", "superior", "genitore", "hoofd"]),
    ("in-stock", &["vorrätig", "enstock", "eninventario", "opvoorraad"]),
    ("backorders-allowed", &["lieferrückst*"]),
    (ATTRIBUTE, &["attribut*werte", "valeursdelattribut*", "valoresdelatributo*"]),
];

/// `--column`: the file's column `name` is read as if it were called `role`. Both are [`letters`].
#[derive(Debug, Clone)]
pub(super) struct Mapping {
    pub role: String,
    /// Empty: the file has no such column.
    pub name: String,
}

impl Mapping {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let (role, name) = text
            .split_once('=')
            .ok_or("write ROLE=NAME, such as sku='Product Code'")?;
        let (role, name) = (letters(role), letters(name));
        let formats = [PLAIN, SHOPIFY, SHOPIFY_INVENTORY, WOOCOMMERCE]
            .into_iter()
            .flatten();
        if !formats
            .flat_map(|(_, names)| *names)
            .any(|it| letters(it) == role)
        {
            return Err("ROLE is sku, name, price, currency, stock, location, retired, published, or the English name \
                        of a shop's column, such as regular-price".to_owned());
        }
        Ok(Self { role, name })
    }
}

/// The currency's code or sign at the end of a heading, as in `Price (EUR)` or `Price €`.
pub(super) fn unit(heading: &str) -> Option<&str> {
    let last = heading
        .rsplit([' ', '(', ')', '[', ']', '_'])
        .find(|word| !word.is_empty())?;
    let sign = last.trim_start_matches(char::is_alphabetic);
    let is_sign = sign.starts_with(['$', '€', '£', '¥', '₹', '₩', '₴', '₽', '₺', '₪', '%']);
    let is_code = Currency::parse(last).is_ok();
    is_code.then_some(last).or(is_sign.then_some(sign))
}

/// What the formats know each cell of a header by. `Price (EUR)` is the price if no other column can be.
pub(super) fn keys(cells: &[String], mappings: &[Mapping]) -> Vec<String> {
    let mut keys: Vec<String> = cells.iter().map(|cell| key(cell, mappings)).collect();
    let roles = mappings.iter().map(|mapping| &mapping.role);
    if !keys.iter().chain(roles).any(|key| key.ends_with("price")) {
        for (key, cell) in keys.iter_mut().zip(cells) {
            let name = unit(cell).and_then(|unit| key.strip_suffix(&letters(unit)));
            if matches!(name, Some("price" | "pricein" | "unitprice")) {
                "price".clone_into(key);
            }
        }
    }
    keys
}

/// Empty if another column is mapped to its name.
fn key(cell: &str, mappings: &[Mapping]) -> String {
    let own = letters(cell);
    match mappings.iter().find(|it| it.name == own && !own.is_empty()) {
        Some(mapping) => mapping.role.clone(),
        None if mappings.iter().any(|it| it.role == own) => String::new(),
        None if fits("attribute*values", &own) => ATTRIBUTE.to_owned(),
        None => own,
    }
}

/// Roles that `is_missing`, each with the one of these names that probably has it.
pub(super) fn guess<'a>(
    names: &[&'a String],
    is_woocommerce: bool,
    is_missing: impl Fn(&str) -> bool,
) -> Vec<(&'static str, &'a String)> {
    let mut guesses: Vec<(&str, &String)> = Vec::new();
    for (at, (role, patterns)) in GUESSES.iter().chain(WOOCOMMERCE_GUESSES).enumerate() {
        let is_woocommerce = is_woocommerce || guesses.iter().any(|(it, _)| *it == "regular-price");
        if !is_missing(role)
            || (at >= GUESSES.len() && !is_woocommerce)
            || (*role == "price" && is_woocommerce)
        {
            continue;
        }
        let fitting =
            |pattern: &'static str| names.iter().filter(move |it| fits(pattern, &letters(it)));
        let mut found = patterns
            .iter()
            .map(|it| fitting(it).copied().collect::<Vec<_>>());
        // A variation's name belongs to its item's.
        let found = if *role == "name" {
            found.flatten().collect()
        } else {
            found.find(|it| !it.is_empty()).unwrap_or_default()
        };
        guesses.extend(found.into_iter().map(|name| (*role, name)));
    }
    guesses
}

/// As a shell takes them.
pub(super) fn options(guesses: &[(&str, &String)]) -> String {
    let option = |(role, name): &(&str, &String)| {
        format!("--column {role}='{}'", name.replace('\'', r"'\''"))
    };
    guesses.iter().map(option).collect::<Vec<_>>().join(" ")
}

fn fits(pattern: &str, letters: &str) -> bool {
    pattern
        .split_once('*')
        .map_or(pattern == letters, |(start, end)| {
            letters.starts_with(start) && letters.ends_with(end)
        })
}
