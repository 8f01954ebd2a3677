//! Sets each key of the file formats in each kind of table that the schema allows it in. Two
//! different values must not parse to the same result, and some table must accept the key. A key
//! with a syntax of its own is instead removed from a file that has it.

use std::collections::BTreeMap;
use std::fmt::{Debug, Display};
use std::rc::Rc;

use serde_json::{Value, json};
use workloads::campaign::Campaign;
use workloads::random::Seed;
use workloads::suite::Suite;
use workloads::{load_scenario, load_workload, resolve_built_in};

use super::check_cells;
use super::options::option_keys;

/// Valid files, separated by lines that name their format.
const FILES: &str = include_str!("../fixtures/matrix/keys.txt");

/// A file whose tables are tested.
struct InputFile {
    format: &'static str,
    text: String,
    /// Whether keys are set to sample values. Otherwise, they are only removed.
    takes_samples: bool,
}

/// Returns the files in [`FILES`], and asserts that they are valid.
fn fixture_files() -> Vec<InputFile> {
    let mut files = Vec::new();
    for section in FILES.split("== ") {
        let Some((format, text)) = section.split_once('\n') else {
            continue;
        };
        parse(format, &toml::from_str(text).expect(text)).expect(text);
        files.push(InputFile {
            format,
            text: text.to_owned(),
            takes_samples: true,
        });
    }
    files
}

/// Returns the workloads, scenarios and suites that we ship.
fn shipped_files() -> Vec<InputFile> {
    let dirs = [
        ("workload", "files"),
        ("scenario", "scenarios"),
        ("suite", "suites"),
    ];

    let mut files = Vec::new();
    for (format, dir) in dirs {
        let root = support::repo_root().join("workloads").join(dir);
        for entry in results::run_dir::walk_tree(root).sort_by_file_name() {
            let path = entry.expect("a readable directory").into_path();
            if path.extension() == Some("toml".as_ref()) {
                let text = std::fs::read_to_string(path).expect("a file");
                files.push(InputFile {
                    format,
                    text,
                    takes_samples: false,
                });
            }
        }
    }
    files
}

/// Returns the parsed file in debug format, without its source text.
fn parse(format: &str, file: &Value) -> Result<String, String> {
    let text = toml::to_string(&to_toml(file)).expect("a table");
    let parsed = match format {
        "workload" => describe(load_workload("w.toml", &text))?,
        "scenario" => describe(load_scenario("s.toml", &text))?,
        "suite" => describe(Suite::parse(&text, &resolve_built_in))?,
        _ => describe(Campaign::parse(&text, Seed(1), &resolve_built_in))?,
    };
    Ok(parsed.replace(&format!("{text:?}"), ""))
}

/// Converts the result of any parser to strings.
fn describe(result: Result<impl Debug, impl Display>) -> Result<String, String> {
    match result {
        Ok(parsed) => Ok(format!("{parsed:?}")),
        Err(error) => Err(error.to_string()),
    }
}

/// Serde cannot do this, because our JSON numbers have arbitrary precision.
fn to_toml(value: &Value) -> toml::Value {
    match value {
        Value::Object(fields) => {
            let mut table = toml::Table::new();
            for (key, field) in fields {
                table.insert(key.clone(), to_toml(field));
            }
            toml::Value::Table(table)
        }
        Value::Array(items) => toml::Value::Array(items.iter().map(to_toml).collect()),
        scalar => scalar.to_string().parse().expect("a TOML value"),
    }
}

/// Returns `schema` and its alternatives.
fn alternatives(schema: &Value) -> Vec<&Value> {
    let mut schemas = Vec::new();
    for keyword in ["anyOf", "oneOf"] {
        if let Some(branches) = schema[keyword].as_array() {
            schemas.extend(branches.iter().flat_map(alternatives));
        }
    }
    schemas.push(schema);
    schemas
}

/// Returns some values of each type that `schema` allows.
fn samples(schema: &Value) -> Vec<Value> {
    let mut values = Vec::new();
    for alternative in alternatives(schema) {
        values.extend(own_samples(alternative));
    }

    // A single value may stand for a list of one.
    values
        .iter()
        .filter(|value| !value.is_null() && !values.contains(&json!([value])))
        .cloned()
        .collect()
}

/// Returns some values that `schema` allows, ignoring its alternatives.
fn own_samples(schema: &Value) -> Vec<Value> {
    if let Some(variants) = schema["enum"].as_array() {
        return variants.clone();
    }
    if let Some(constant) = schema.get("const") {
        return vec![constant.clone()];
    }

    let types = schema["type"].to_string();
    if types.contains("boolean") {
        vec![json!(true), json!(false)]
    } else if types.contains("integer") {
        vec![json!(2), json!(3), json!(201), json!(202)]
    } else if types.contains("number") {
        vec![json!(0.25), json!(0.5)]
    } else if types.contains("array") {
        samples(&schema["items"])
            .into_iter()
            .map(|item| json!([item]))
            .collect()
    } else if types.contains("string") {
        ["n0", "n1", "{src}", "{dest}", "{x}"]
            .map(Value::from)
            .to_vec()
    } else {
        vec![json!({"type": "a"}), json!({"type": "b"})]
    }
}

/// A key that the schema allows in one table of a file.
struct AllowedKey {
    /// The JSON pointer of the table.
    pointer: String,
    name: String,
    samples: Vec<Value>,
}

/// Collects the keys that each table in `value` may have.
fn collect_keys(value: &Value, schema: &Value, pointer: &str, keys: &mut Vec<AllowedKey>) {
    for alternative in alternatives(schema) {
        if !alternative.is_object() {
            continue;
        }

        if let Some(items) = value.as_array() {
            for (index, item) in items.iter().enumerate() {
                collect_keys(
                    item,
                    &alternative["items"],
                    &format!("{pointer}/{index}"),
                    keys,
                );
            }
        }
        let Some(table) = value.as_object() else {
            continue;
        };

        if let Some(properties) = alternative["properties"].as_object() {
            for (name, property) in properties {
                keys.push(AllowedKey {
                    pointer: pointer.to_owned(),
                    name: name.clone(),
                    samples: samples(property),
                });
            }
        }
        for (name, field) in table {
            let field_schema = alternative["properties"]
                .get(name)
                .unwrap_or(&alternative["additionalProperties"]);
            collect_keys(field, field_schema, &format!("{pointer}/{name}"), keys);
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
        let mut file = Value::clone(&self.file);
        let mut results = Vec::new();
        for value in &self.samples {
            file.pointer_mut(&self.pointer).expect("a table")[key] = value.clone();
            if let Ok(parsed) = parse(format, &file) {
                results.push(parsed);
            }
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
            .and_then(Value::as_object_mut)
            .expect("a table");
        let old_value = table.remove(key);
        if old_value.is_none() {
            return false;
        }

        let with_key = parse(format, &self.file);
        with_key.is_ok() && with_key != parse(format, &file)
    }
}

/// Returns the places of each `(format, key)`, except for the run options.
fn places_by_key() -> BTreeMap<(&'static str, String), Vec<Place>> {
    let schemas = BTreeMap::from([
        ("workload", workloads::loader::schema()),
        ("scenario", workloads::scenario::schema()),
        ("suite", workloads::suite::schema()),
        ("campaign", workloads::campaign::schema()),
    ]);
    let options = option_keys();

    let mut places: BTreeMap<_, Vec<Place>> = BTreeMap::new();
    for input in fixture_files().into_iter().chain(shipped_files()) {
        let file = Rc::new(toml::from_str(&input.text).expect(&input.text));
        let mut keys = Vec::new();
        collect_keys(&file, &schemas[input.format], "", &mut keys);
        keys.retain(|key| !options.contains(&key.name));

        for key in keys {
            let samples = if input.takes_samples {
                key.samples
            } else {
                Vec::new()
            };
            let place = Place {
                file: Rc::clone(&file),
                pointer: key.pointer,
                samples,
            };
            places
                .entry((input.format, key.name))
                .or_default()
                .push(place);
        }
    }
    places
}

#[test]
fn key_changes_the_parsed_file_or_is_refused() {
    let mut places = places_by_key();
    // Workloads share the table `[variant]` with suites, but have no items to name.
    places.remove(&("workload", "items".to_owned()));

    check_cells(places.keys(), |&cell| {
        let (format, key) = cell;
        let tables = &places[cell];

        // Try every table, because none of them may ignore the key.
        let mut has_effect = false;
        for table in tables {
            has_effect |= table.samples_differ(format, key)?;
        }

        if has_effect || tables.iter().any(|table| table.depends_on(format, key)) {
            Ok(())
        } else {
            Err("no file shows an effect of this key, so add one to keys.txt".to_owned())
        }
    });
}
