//! Only an order's path lies directly in a layer. Everything else is in the folder of its subject.

use std::collections::BTreeSet;

use super::{LAYERS, Source, root, services, sources_of};

const SUBJECTS: [&str; 5] = ["holds", "after_sale", "disputes", "restore", "back_office"];
const ORDER_PATH: &str = include_str!("order_path.txt");

#[test]
fn only_the_path_of_an_order_lies_directly_in_a_layer() {
    let files = services().flat_map(sources_of);
    let found: BTreeSet<String> = files.filter_map(|file| module_in_path(&file)).collect();
    let mut listed = BTreeSet::new();
    for (layer, modules) in ORDER_PATH.lines().filter_map(|line| line.split_once(": ")) {
        listed.extend(modules.split(' ').map(|module| format!("{layer}/{module}")));
    }
    let wrong: Vec<_> = found.symmetric_difference(&listed).collect();
    assert!(
        wrong.is_empty(),
        "{wrong:?} differ from order_path.txt. What an order does not need belongs in one of {SUBJECTS:?}"
    );
}

#[test]
fn path_of_an_order_does_not_import_the_back_office() {
    let files = services().flat_map(sources_of);
    // The RPCs of the back office share their gRPC services with those of an order.
    let in_path = files.filter(|file| module_in_path(file).is_some() && !file.is_in("grpc"));
    for file in in_path {
        let text = file.text.replace("mod back_office;", "");
        assert!(!text.contains("back_office"), "{}", file.shown());
    }
}

#[test]
fn each_service_has_its_inbox_and_outbox_in_the_same_places() {
    for service in services() {
        for place in ["inbox.rs", "outbox/events.rs"] {
            let path = format!("services/{service}/src/{place}");
            assert!(root().join(&path).is_file(), "{path} is missing");
        }
    }
}

/// Returns the service and the path of a module, unless it is in a subject's folder or outside the layers.
fn module_in_path(file: &Source) -> Option<String> {
    LAYERS.iter().find(|layer| file.is_in(layer))?;
    let path = file.path.with_extension("");
    let path = path.to_str()?.trim_end_matches("/mod");
    let has_subject = path.split('/').any(|name| SUBJECTS.contains(&name));
    (path.contains('/') && !has_subject).then(|| format!("{}/{path}", file.service))
}
