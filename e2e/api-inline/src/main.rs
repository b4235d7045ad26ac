//! `api-inline FOLDER` adds to each crate's rustdoc JSON in `FOLDER` the crates from which it re-exports.
//!
//! cargo-semver-checks sees one crate at a time, and reports an item as removed once it has moved to another
//! crate. With that crate added, it finds the item under its old path, and compares its fields and methods too.
//!
//! It also reports an item as removed once it is `#[doc(hidden)]`. Released names are hidden so that new code does
//! not use them, but they must keep working. So this program removes that attribute from them, in the JSON of the
//! release and in today's.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
};

use anyhow::Context as _;
use serde_json::{Map, Value, json};

/// The ids of the n-th added crate are increased by n times this.
const IDS_PER_CRATE: u64 = 10_000_000;

/// The rustdoc JSON of each crate, by its name.
type Crates = BTreeMap<String, Value>;

fn main() -> anyhow::Result<()> {
    let folder = std::env::args_os().nth(1);
    let folder = folder.context("usage: api-inline FOLDER")?;
    let mut crates = Crates::new();
    for entry in fs::read_dir(&folder)? {
        let file = entry?.path();
        let json = serde_json::from_slice(&fs::read(&file)?);
        let mut json = json.with_context(|| file.display().to_string())?;
        reveal_released_names(&mut json);
        let name = file.file_stem().unwrap_or_default().to_string_lossy();
        crates.insert(name.into_owned(), json);
    }
    for (name, json) in &crates {
        let inlined = inline(json, &crates);
        let file = Path::new(&folder).join(name).with_extension("json");
        fs::write(file, inlined.as_ref().unwrap_or(json).to_string())?;
    }
    Ok(())
}

/// Removes `#[doc(hidden)]` from re-exports, from the items in `compat`, and from the modules re-exported from there.
fn reveal_released_names(json: &mut Value) {
    let Some(index) = json.get_mut("index").and_then(Value::as_object_mut) else {
        return;
    };
    let from_compat: BTreeSet<_> = index.values().filter_map(compat_target).collect();
    for (id, item) in index {
        let is_released = item.pointer("/inner/use").is_some()
            || is_in_compat(item)
            || (item.pointer("/inner/module").is_some() && from_compat.contains(id));
        if is_released && let Some(Value::Array(attributes)) = item.get_mut("attrs") {
            attributes.retain(|attribute| !is_doc_hidden(attribute));
        }
    }
}

/// The id of what `item` re-exports, if it is a `use` in `compat` or of a path through `compat`.
fn compat_target(item: &Value) -> Option<String> {
    let source = item.pointer("/inner/use/source")?.as_str()?;
    let target = item.pointer("/inner/use/id")?;
    let is_through_compat = source.split("::").any(|segment| segment == "compat");
    (is_through_compat || is_in_compat(item)).then(|| target.to_string())
}

fn is_in_compat(item: &Value) -> bool {
    let file = item.pointer("/span/filename").and_then(Value::as_str);
    let mut parts = Path::new(file.unwrap_or_default()).iter();
    parts.any(|part| part == "compat" || part == "compat.rs")
}

/// rustdoc writes `{"other": "#[doc(hidden)]"}`, also for a `hidden` among other arguments of `doc`. Earlier
/// versions wrote only the text.
fn is_doc_hidden(attribute: &Value) -> bool {
    attribute.get("other").unwrap_or(attribute) == "#[doc(hidden)]"
}

/// `None` if `json` re-exports nothing from `crates`.
fn inline(json: &Value, crates: &Crates) -> Option<Value> {
    let mut open = re_exports(json, crates);
    if open.is_empty() {
        return None;
    }
    let mut inlined = json.clone();
    let mut offsets = BTreeMap::new();
    while let Some((id, name, target)) = open.pop() {
        let next = (offsets.len() as u64 + 1) * IDS_PER_CRATE;
        let offset = *offsets.entry(name).or_insert(next);
        if offset == next {
            let mut added = crates.get(name)?.clone();
            shift_ids(&mut added, "", offset);
            open.extend(re_exports(&added, crates));
            for table in ["index", "paths", "external_crates"] {
                let rows = std::mem::take(added.get_mut(table)?.as_object_mut()?);
                inlined.get_mut(table)?.as_object_mut()?.extend(rows);
            }
        }
        *inlined.pointer_mut(&format!("/index/{id}/inner/use/id"))? = json!(target + offset);
    }
    Some(inlined)
}

/// For each `use` of an item of `crates`: its own id, the item's crate, and the item's id there.
fn re_exports<'a>(json: &Value, crates: &'a Crates) -> Vec<(String, &'a str, u64)> {
    let re_export = |(id, item): (&String, &Value)| {
        let used = item.pointer("/inner/use/id")?;
        let used = json.pointer(&format!("/paths/{used}"))?;
        if used["crate_id"] == 0 {
            return None;
        }
        let (name, owner) = crates.get_key_value(used.pointer("/path/0")?.as_str()?)?;
        let is_same = |it: &Value| it["path"] == used["path"] && it["kind"] == used["kind"];
        let (target, _) = rows(&owner["paths"]).find(|(_, it)| is_same(it))?;
        Some((id.clone(), name.as_str(), target.parse().ok()?))
    };
    rows(&json["index"]).filter_map(re_export).collect()
}

fn rows(table: &Value) -> impl Iterator<Item = (&String, &Value)> {
    table.as_object().into_iter().flatten()
}

/// Adds `offset` to the ids in `value`, which is the field `field`.
fn shift_ids(value: &mut Value, field: &str, offset: u64) {
    match (field, value) {
        // Lines and columns are the only other numbers.
        ("span", _) => {}
        // 0 marks a crate's own items, and those of the added crate become such.
        ("crate_id", id) if *id == 0 => {}
        (_, Value::Number(id)) => *id = (id.as_u64().unwrap_or_default() + offset).into(),
        (_, Value::Array(values)) => {
            for value in values {
                shift_ids(value, field, offset);
            }
        }
        (_, Value::Object(fields)) => {
            let shift = |(name, mut value): (String, Value)| {
                shift_ids(&mut value, &name, offset);
                let id = name.parse::<u64>().map(|id| (id + offset).to_string());
                (id.unwrap_or(name), value)
            };
            *fields = std::mem::take(fields)
                .into_iter()
                .map(shift)
                .collect::<Map<_, _>>();
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{Crates, inline, reveal_released_names};

    /// A crate whose item 1 re-exports the item at `path`.
    fn re_exporting(name: &str, path: &[&str], kind: &str) -> Value {
        json!({
            "index": {
                "0": { "id": 0, "crate_id": 0, "inner": { "module": { "items": [1] } } },
                "1": { "id": 1, "crate_id": 0, "inner": { "use": { "id": 2 } } },
            },
            "paths": {
                "0": { "crate_id": 0, "path": [name], "kind": "module" },
                "2": { "crate_id": 7, "path": path, "kind": kind },
            },
            "external_crates": {},
        })
    }

    #[test]
    fn re_exports_lead_to_the_item_through_several_crates() {
        let model = json!({
            "index": {
                "1": { "id": 1, "crate_id": 0, "name": "State", "inner": { "enum": { "variants": [2] } } },
                "2": { "id": 2, "crate_id": 0, "name": "Open" },
            },
            "paths": { "1": { "crate_id": 0, "path": ["model", "State"], "kind": "enum" } },
            "external_crates": {},
        });
        let client = re_exporting("client", &["model", "State"], "enum");
        let crates = Crates::from([("model".into(), model), ("client".into(), client)]);

        let facade = inline(&re_exporting("facade", &["client"], "module"), &crates).unwrap();
        let follow = |item: &Value, pointer: &str| {
            let id = item.pointer(pointer).unwrap();
            facade.pointer(&format!("/index/{id}")).unwrap()
        };
        let module = follow(facade.pointer("/index/1").unwrap(), "/inner/use/id");
        let state = follow(follow(module, "/inner/module/items/0"), "/inner/use/id");
        assert_eq!(state["name"], "State");
        assert_eq!(state["crate_id"], 0);
        assert_eq!(follow(state, "/inner/enum/variants/0")["name"], "Open");
    }

    #[test]
    fn only_released_names_lose_the_hidden_attribute() {
        let hidden = json!({ "other": "#[doc(hidden)]" });
        let function = json!({ "function": {} });
        let module = json!({ "module": {} });
        let re_export = json!({ "use": { "source": "compat::old", "id": 3 } });
        let item = |file: &str, inner: &Value| {
            let attributes = json!([hidden, "non_exhaustive"]);
            json!({ "span": { "filename": file }, "inner": inner, "attrs": attributes })
        };
        let mut json = json!({
            "index": {
                "0": item("src/lib.rs", &re_export),
                "1": item("src/compat.rs", &function),
                "2": item("src/compat/views.rs", &function),
                "3": item("src/old.rs", &module),
                "4": item("src/macro_support.rs", &module),
                "5": item("src/compatibility.rs", &function),
            },
        });

        reveal_released_names(&mut json);

        let attributes = |id| json.pointer(&format!("/index/{id}/attrs")).unwrap();
        for id in 0..4 {
            assert_eq!(attributes(id), &json!(["non_exhaustive"]), "{id}");
        }
        for id in 4..6 {
            assert_eq!(attributes(id), &json!([hidden, "non_exhaustive"]), "{id}");
        }
    }

    #[test]
    fn crates_outside_the_workspace_are_not_followed() {
        let facade = re_exporting("facade", &["uuid", "Uuid"], "struct");
        assert_eq!(inline(&facade, &Crates::new()), None);
    }
}
