//! Tests of matching the paths of programs to workloads and stages.

use super::*;
use crate::suite::built_in;

fn challenges(suite: &str) -> Challenges {
    built_in(suite)
        .expect("built in")
        .parse()
        .expect("a suite")
        .challenges
}

#[test]
fn path_names_a_workload_by_its_words_or_its_label() {
    use PathMatch::{Hinted, Named, Other, Unnamed};
    let glomers = challenges("gossip-glomers");
    for (path, workload, expected) in [
        ("cmd/maelstrom-echo/main.go", "echo", Named),
        ("4_growonlycounter/main.go", "g-counter", Named),
        ("src/GCounter.java", "g-counter", Named),
        ("ch06/a/main.go", "txn-rw-register", Named),
        ("echo/src/bin/broadcast.rs", "echo", Other),
        ("4-broadcast-multi/main.go", "g-counter", Other),
        ("multi-node-fault-tolerance/main.go", "broadcast", Named),
        ("cmd/pn-counter/main.go", "g-counter", Other),
        ("02-uid.rs", "unique-ids", Hinted),
        ("src/bin/generate.rs", "unique-ids", Hinted),
        ("src/main.c", "broadcast", Unnamed),
    ] {
        assert_eq!(glomers.compare(path.as_ref(), workload), expected, "{path}");
    }

    let maelstrom = challenges("maelstrom");
    let compare = |path: &str| maelstrom.compare(path.as_ref(), "g-counter");
    assert_eq!(compare("pn_counter.rb"), Other);
    assert_eq!(compare("counter.rb"), Named);
}

/// The digits are the indices of the programs for 3a to 3e.
#[test]
fn each_stage_gets_the_most_specific_program() {
    let glomers = challenges("gossip-glomers");
    for (paths, expected) in [
        ("broadcast.c", "0,0,0,0,0"),
        ("broadcast3.py", "0,0,0,0,0"),
        ("3a/m.go c3B/m.go 03-d/m.go", "0,1,2,2,"),
        ("3a-3c.py 3de.py", "0,0,0,1,1"),
        ("broadcast.go broadcast_d.go broadcast_e.go", "0,0,0,1,2"),
        ("broadcast/part1/m.c broadcast/part3/m.c", "0,1,1,,"),
        ("3-broadcast-single.rs 4-multinode-broadcast.rs", "0,1,,,"),
        (
            "broadcast.rs efficient_broadcast.rs efficient_broadcast_ii.rs",
            "0,0,0,1,2",
        ),
        ("broadcast.c broadcast-v2.c", "01,01,01,01,01"),
        (
            "3/v1-single.c 3/v4-efficiency-1.c 3/v4-efficiency-2.c",
            "0,1,1,1,2",
        ),
        ("broadcast.c broadcast2.c broadcast3.c", "0,1,2,2,2"),
        ("3/main.c 3/fault-tolerant/main.c", "0,0,1,0,0"),
        ("3a.c broadcast.c", "0,1,1,1,1"),
        ("go/3b.go rust/3b.rs", "01,01,,,"),
    ] {
        let paths: Vec<&Path> = paths.split(' ').map(Path::new).collect();
        let mut actual = Vec::new();
        for id in ["3a", "3b", "3c", "3d", "3e"] {
            let mut digits = String::new();
            for selected in glomers.select_stage(id, &paths) {
                let index = paths.iter().position(|path| *path == selected).unwrap();
                digits.push_str(&index.to_string());
            }
            actual.push(digits);
        }
        assert_eq!(actual.join(","), expected, "{paths:?}");
    }
}
