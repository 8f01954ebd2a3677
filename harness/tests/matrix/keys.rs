//! Sets each key of the file formats in each kind of table that the schema allows it in. Two
//! different values must not parse to the same result, and some table must accept the key. A key
//! with a syntax of its own is instead removed from a file that has it.

use std::collections::BTreeMap;
use std::rc::Rc;

use serde_json::{Value, json};
use workloads::campaign::Campaign;
use workloads::random::Seed;
use workloads::suite::Suite;
use workloads::{load_scenario, load_workload};

use super::check_cells;
use super::options::option_keys;

/// Valid files, separated by lines that name their format.
const FILES: &str = include_str!("../fixtures/matrix/keys.txt");

/// Returns the format and the text of the workloads, scenarios and suites that we ship.
fn shipped_files() -> Vec<(&'static str, String)> {
    let dirs = [
        ("workload", "files"),
        ("scenario", "scenarios"),
        ("suite", "suites"),
    ];
    let read = |(format, dir)| {
        let top = format!("{}/../workloads/{dir}", env!("CARGO_MANIFEST_DIR"));
        let entries = walkdir::WalkDir::new(top).sort_by_file_name().into_iter();
        let paths = entries.map(|entry| entry.expect("a readable directory").into_path());
        let paths = paths.filter(|path| path.extension() == Some("toml".as_ref()));
        paths.map(move |path| (format, std::fs::read_to_string(path).expect("a file")))
    };
    dirs.into_iter().flat_map(read).collect()
}

/// Returns the parsed file in debug format, without its source text.
fn parse(format: &str, file: &Value) -> Result<String, String> {
    let text = toml::to_string(&to_toml(file)).expect("a table");
    let parsed = match format {
        "workload" => load_workload("w.toml", &text).map(|it| format!("{it:?}")),
        "scenario" => load_scenario("s.toml", &text).map(|it| format!("{it:?}")),
        "suite" => Suite::parse(&text, &workloads::resolve_built_in).map(|it| format!("{it:?}")),
        _ => Campaign::parse(&text, Seed(1), &workloads::resolve_built_in)
            .map(|it| format!("{it:?}")),
    };
    Ok(parsed
        .map_err(|it| it.to_string())?
        .replace(&format!("{text:?}"), ""))
}

/// Serde cannot do this, because our JSON numbers have arbitrary precision.
fn to_toml(value: &Value) -> toml::Value {
    match value {
        Value::Object(all) => toml::Value::Table(
            all.iter()
                .map(|(key, it)| (key.clone(), to_toml(it)))
                .collect(),
        ),
        Value::Array(all) => toml::Value::Array(all.iter().map(to_toml).collect()),
        scalar => scalar.to_string().parse().expect("a TOML value"),
    }
}

/// Returns `schema` and its alternatives.
fn alternatives(schema: &Value) -> Vec<&Value> {
    let lists = ["anyOf", "oneOf"]
        .into_iter()
        .filter_map(|it| schema[it].as_array());
    lists
        .flatten()
        .flat_map(alternatives)
        .chain([schema])
        .collect()
}

/// Returns some values of each type that `schema` allows.
fn samples(schema: &Value) -> Vec<Value> {
    let mut values = Vec::new();
    for schema in alternatives(schema) {
        let has = |name| schema["type"].to_string().contains(name);
        values.extend(match () {
            () if let Some(all) = schema["enum"].as_array() => all.clone(),
            () if let Some(only) = schema.get("const") => vec![only.clone()],
            () if has("boolean") => vec![json!(true), json!(false)],
            () if has("integer") => vec![json!(2), json!(3), json!(201), json!(202)],
            () if has("number") => vec![json!(0.25), json!(0.5)],
            () if has("array") => samples(&schema["items"])
                .into_iter()
                .map(|it| json!([it]))
                .collect(),
            () if has("string") => ["n0", "n1", "{src}", "{dest}", "{x}"]
                .map(Value::from)
                .to_vec(),
            () => vec![json!({"type": "a"}), json!({"type": "b"})],
        });
    }
    // A single value may stand for a list of one.
    let is_distinct = |it: &&Value| !it.is_null() && !values.contains(&json!([it]));
    values.iter().filter(is_distinct).cloned().collect()
}

/// Collects the JSON pointer of each table in `value`, with each key that it may have and its
/// samples.
fn collect_keys(
    value: &Value,
    schema: &Value,
    pointer: &str,
    keys: &mut Vec<(String, String, Vec<Value>)>,
) {
    for schema in alternatives(schema).into_iter().filter(|it| it.is_object()) {
        for (index, item) in value.as_array().into_iter().flatten().enumerate() {
            collect_keys(item, &schema["items"], &format!("{pointer}/{index}"), keys);
        }
        let Some(table) = value.as_object() else {
            continue;
        };
        let properties = schema["properties"].as_object().into_iter().flatten();
        keys.extend(properties.map(|(key, it)| (pointer.to_owned(), key.clone(), samples(it))));
        for (key, item) in table {
            let own = schema["properties"]
                .get(key)
                .unwrap_or(&schema["additionalProperties"]);
            collect_keys(item, own, &format!("{pointer}/{key}"), keys);
        }
    }
}

/// A table in which a key may be set.
struct Place {
    file: Rc<Value>,
    pointer: String,
    samples: Vec<Value>,
}

impl Place {
    /// Returns whether two samples parse to different results, or an error if several are accepted
    /// without a difference.
    fn samples_differ(&self, format: &str, key: &str) -> Result<bool, String> {
        let (mut file, mut results) = (Value::clone(&self.file), Vec::new());
        for value in &self.samples {
            file.pointer_mut(&self.pointer).expect("a table")[key] = value.clone();
            results.extend(parse(format, &file));
            if results.first() != results.last() {
                return Ok(true);
            }
        }
        match results.as_slice() {
            [] => Ok(false),
            [only] => Ok(*only != parse(format, &self.file)?),
            _ => Err(format!("the key is ignored in {}", self.pointer)),
        }
    }

    /// Returns whether the table has `key`, and the file parses differently without it.
    fn depends_on(&self, format: &str, key: &str) -> bool {
        let mut file = Value::clone(&self.file);
        let table = file
            .pointer_mut(&self.pointer)
            .and_then(Value::as_object_mut);
        table.expect("a table").remove(key).is_some()
            && parse(format, &self.file).is_ok_and(|it| Ok(it) != parse(format, &file))
    }
}

#[test]
fn key_changes_the_parsed_file_or_is_refused() {
    let schemas = BTreeMap::from([
        ("workload", workloads::loader::schema()),
        ("scenario", workloads::scenario::schema()),
        ("suite", workloads::suite::schema()),
        ("campaign", workloads::campaign::schema()),
    ]);
    let (options, mut places) = (option_keys(), BTreeMap::<_, Vec<_>>::new());
    let mut add = |format, text: &str, with_samples: bool| {
        let (file, mut keys) = (Rc::new(toml::from_str(text).expect(text)), Vec::new());
        collect_keys(&file, &schemas[format], "", &mut keys);
        keys.retain(|(_, key, _)| !options.contains(key));
        for (pointer, key, mut samples) in keys {
            samples.retain(|_| with_samples);
            let place = Place {
                file: Rc::clone(&file),
                pointer,
                samples,
            };
            places.entry((format, key)).or_default().push(place);
        }
    };
    for (format, text) in FILES.split("== ").filter_map(|it| it.split_once('\n')) {
        parse(format, &toml::from_str(text).expect(text)).expect(text);
        add(format, text, true);
    }
    for (format, text) in shipped_files() {
        add(format, &text, false);
    }
    // Workloads share the table `[variant]` with suites, but have no items to name.
    places.remove(&("workload", "items".to_owned()));
    check_cells(places.keys(), 11, |cell @ (format, key)| {
        let mut has_effect = false;
        for place in &places[*cell] {
            has_effect |= place.samples_differ(format, key)?;
        }
        has_effect = has_effect || places[*cell].iter().any(|it| it.depends_on(format, key));
        let error = "no file shows an effect of this key, so add one to keys.txt";
        has_effect.then_some(()).ok_or(error.to_owned())
    });
}
