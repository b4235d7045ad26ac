//! The routes in the options `google.api.http`: GET, and POST with the whole message as its body.

use http::Method;
use percent_encoding::percent_decode_str;
use prost_reflect::{DescriptorPool, DynamicMessage, MethodDescriptor};

#[derive(Debug)]
pub(super) struct Route {
    pub(super) verb: Method,
    /// For example `/v1/orders/{order_id}:cancel`.
    pub(super) template: String,
    pub(super) method: MethodDescriptor,
}

pub(super) fn read(descriptors: &[&[u8]], services: &[&str]) -> Result<Vec<Route>, String> {
    let mut pool = DescriptorPool::new();
    for set in descriptors {
        pool.decode_file_descriptor_set(*set)
            .map_err(|it| it.to_string())?;
    }
    let option = pool.get_extension_by_name("google.api.http");
    let option = option.ok_or("the descriptors have no option google.api.http")?;
    let mut routes = Vec::new();
    for service in services
        .iter()
        .filter_map(|it| pool.get_service_by_name(it))
    {
        for method in service
            .methods()
            .filter(|it| it.options().has_extension(&option))
        {
            let options = method.options();
            let rule = options.get_extension(&option);
            let route = rule.as_message().and_then(|it| Route::new(&method, it));
            routes.push(
                route.ok_or_else(|| format!("the route of {} is not supported", method.name()))?,
            );
        }
    }
    Ok(routes)
}

impl Route {
    fn new(method: &MethodDescriptor, rule: &DynamicMessage) -> Option<Self> {
        let text = |name| Some(rule.get_field_by_name(name)?.as_str()?.to_owned());
        let (verb, template) = match text("body")?.as_str() {
            "" => (Method::GET, text("get")?),
            "*" => (Method::POST, text("post")?),
            _ => return None,
        };
        let mut variables = template.split(['/', ':']).filter_map(variable);
        let is_valid = template.starts_with('/')
            && variables.all(|it| method.input().get_field_by_name(it).is_some());
        is_valid.then(|| Self {
            verb,
            template,
            method: method.clone(),
        })
    }

    pub(super) fn has_variable(&self, field: &str) -> bool {
        self.template.contains(&format!("{{{field}}}"))
    }

    pub(super) fn has_path(&self, path: &str) -> bool {
        readings(path).any(|it| capture(&self.template, it).is_some())
    }
}

/// The first of `routes` for `path`, with the fields and values in the path.
pub(super) fn find<'a>(
    routes: &'a [Route],
    verb: &Method,
    path: &str,
) -> Option<(&'a Route, Vec<(String, String)>)> {
    readings(path).find_map(|reading| {
        let mut routes = routes.iter().filter(|it| it.verb == verb);
        routes.find_map(|it| Some((it, capture(&it.template, reading)?)))
    })
}

/// The ways to split `path` into a resource and an action, the preferred one first. HTTP libraries encode the colon
/// before an action. An encoded colon that no action of a route follows is part of a value.
fn readings(path: &str) -> impl Iterator<Item = (&str, &str)> {
    let encoded = || {
        let at = path.rfind("%3A").max(path.rfind("%3a"))?;
        let action = path.get(at + "%3A".len()..).filter(|it| !it.is_empty())?;
        Some((path.get(..at)?, action))
    };
    let readings = match path.split_once(':') {
        None => [encoded(), Some((path, ""))],
        plain => [plain, None],
    };
    readings.into_iter().flatten()
}

fn capture(template: &str, (path, action): (&str, &str)) -> Option<Vec<(String, String)>> {
    let (template, wanted) = template.split_once(':').unwrap_or((template, ""));
    let (mut segments, mut values) = (path.split('/'), Vec::new());
    for part in template.split('/') {
        let segment = percent_decode_str(segments.next()?).decode_utf8_lossy();
        match variable(part) {
            Some(_) if segment.is_empty() => return None,
            Some(field) => values.push((field.to_owned(), segment.into_owned())),
            None if part == segment => {}
            None => return None,
        }
    }
    (percent_decode_str(action).eq(wanted.bytes()) && segments.next().is_none()).then_some(values)
}

fn variable(part: &str) -> Option<&str> {
    part.strip_prefix('{')?.strip_suffix('}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encoded_colon_begins_an_action_or_stays_in_the_value() {
        let pool = DescriptorPool::decode(tonic_health::pb::FILE_DESCRIPTOR_SET).unwrap();
        let method = pool.services().next().unwrap().methods().next().unwrap();
        let routes = ["/a/{id}", "/a/{id}:watch", "/a/{id}/b", "/a:waiting"].map(|it| Route {
            verb: Method::GET,
            template: it.to_owned(),
            method: method.clone(),
        });
        for (path, template, id) in [
            ("/a/x%3Awatch", "/a/{id}:watch", "x"),
            ("/a/x%3Ay%3aw%61tch", "/a/{id}:watch", "x:y"),
            ("/a/x%3Awatch:watch", "/a/{id}:watch", "x:watch"),
            ("/a/x%3Ay", "/a/{id}", "x:y"),
            ("/a/x%3A", "/a/{id}", "x:"),
            ("/a/x%253Awatch", "/a/{id}", "x%3Awatch"),
            ("/a/x%2Fb", "/a/{id}", "x/b"),
            ("/a/x%3Awatch/b", "/a/{id}/b", "x:watch"),
            ("/a%3awaiting", "/a:waiting", ""),
        ] {
            let (route, values) = find(&routes, &Method::GET, path).expect(path);
            let value = values.first().map_or("", |(_, it)| it.as_str());
            assert_eq!((route.template.as_str(), value), (template, id), "{path}");
            assert!(find(&routes, &Method::POST, path).is_none(), "{path}");
        }
    }
}
