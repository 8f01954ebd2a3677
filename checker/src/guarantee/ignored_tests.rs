//! Tests that reports name the fields and arguments that a check ignores.

use crate::{Budget, Guarantee, ModelKind, Settings, read};

fn notes(model: ModelKind, text: &str) -> String {
    let history = read(text.as_bytes()).unwrap();
    let guarantee = Guarantee::new(model, model.default_level()).unwrap();
    let report = guarantee.check(&Settings::default(), &history, &Budget::DEFAULT);
    report.unwrap().notes.join("\n")
}

#[test]
fn argument_of_get_points_to_the_key() {
    let text = r#"{"client":0,"f":"put","input":["a",1],"output":null,"start":1,"end":2}
        {"client":1,"f":"get","input":"a","output":1,"start":3,"end":4}"#;
    insta::assert_snapshot!(notes(ModelKind::Kv, text));
}

#[test]
fn unused_argument_is_named() {
    for (model, function, output) in [
        (ModelKind::Counter, "read", "0"),
        (ModelKind::Set, "read", "[]"),
        (ModelKind::FifoQueue, "remove", "true"),
        (ModelKind::Deque, "peek_back", "nil"),
        (ModelKind::Mutex, "lock", "7"),
        (ModelKind::CountingSemaphore, "release", "nil"),
        (ModelKind::Log, "read", "[]"),
        (ModelKind::UniqueIds, "generate", "1"),
    ] {
        let text =
            format!("{{:client 0 :f :{function} :input 7 :output {output} :start 1 :end 2}}");
        assert!(notes(model, &text).contains("argument 7"), "{text}");
    }
}

#[test]
fn unused_field_is_named_in_every_format() {
    let operation = r#"{"client":0,"f":"get","input":1,"output":1,"start":1,"end":2,FIELD}"#;
    let events = r#"{"process":0,"type":"invoke","f":"get"}
{"process":0,"type":"ok","f":"get",FIELD}"#;
    let field_name = regex::Regex::new(r#""([\w-]+)":"#).unwrap();
    for (template, names) in [
        (operation, ["host", "time", "value", "function", "final"]),
        (events, ["message", "result", "start", "key", "error"]),
    ] {
        for name in names {
            let json = template.replace("FIELD", &format!("{name:?}:5"));
            let spaced_json = json.replace(',', " , ");
            let array = format!("[{}]", json.replace('\n', ","));
            let edn = field_name
                .replace_all(&json, ":$1 ")
                .replace(" \"", " :")
                .replace('"', "");
            for text in [json, spaced_json, array, edn] {
                let notes = notes(ModelKind::Kv, &text);
                assert_eq!(notes.lines().count(), 1, "{text}: {notes}");
                assert!(notes.contains(&format!("{name:?}")), "{text}: {notes}");
            }
        }
    }
}

#[test]
fn field_of_another_model_is_named() {
    let transaction = "{:process 0 :type :ok :f :txn :key 1 :value [[:w 1 1]]}";
    assert!(notes(ModelKind::RwRegister, transaction).contains(r#""key""#));
    let write = "{:client 0 :function :put :input 1 :start 1 :end 2 :commit-ts 5}";
    assert!(notes(ModelKind::Kv, write).contains("commit_ts"));
}

#[test]
fn files_of_jepsen_and_splitbrain_are_quiet() {
    for text in [
        "{:index 0 :process 0 :type :invoke :f :read :value 3}
         {:index 1 :process 0 :type :ok :f :read :value 1 :debug {:term 2}}",
        "{:process :nemesis :type :info :f :start :targets [1]}
         {:process 0 :type :invoke :f :read :value 1}
         {:process 0 :type :ok :f :read :value 1}
         {:process 0 :type :invoke :f :write :value 1}
         {:process 0 :type :info :f :write :value 1 :error :timeout :exception {}}",
        r#"{"seq":4,"index":0,"process":0,"type":"invoke","f":"read","message":7}"#,
    ] {
        assert_eq!(notes(ModelKind::Kv, text), "");
    }
}
