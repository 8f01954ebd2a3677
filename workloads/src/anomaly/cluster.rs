//! Anomalies of cluster runs.

use super::AnomalyDef;

/// The anomalies that cluster scenarios can report.
pub const CLUSTER_ANOMALIES: &[AnomalyDef] = &[
    AnomalyDef {
        name: "no-program",
        meaning: "A program's directory does not exist. The directory passed to `--dir` must \
                  contain a subdirectory with the name given in the scenario.",
        example: "\
splitbrain cluster quorum-kv --dir work
work/peer0  work/peer1  work/client      <- work/peer2 is missing",
    },
    AnomalyDef {
        name: "build-failed",
        meaning: "A program's build command failed. The report quotes the last lines of the build \
                  output. The full output is in `nodes/NAME.build.stderr.log` in the run \
                  directory.",
        example: "\
go build -o /dev/null .
./main.go:10:2: \"strconv\" imported and not used    <- a compile error in Go",
    },
    AnomalyDef {
        name: "never-ready",
        meaning: "A program exited during startup or did not accept connections in time. Common \
                  causes include listening on a fixed port instead of `$PORT`, waiting for peers \
                  before listening, and crashing during initialization. Check the program's \
                  output.",
        example: "\
PORT=12345 go run .
http.ListenAndServe(\":8080\", nil)      <- nothing listens on 12345",
    },
    AnomalyDef {
        name: "exited-early",
        meaning: "A program exited while other programs still needed it. The usual cause is a \
                  panic or a call to `log.Fatal` when a peer does not respond.",
        example: "\
(the link from peer0 to peer2 is cut)
peer0: log.Fatal(err)      <- must keep running when a peer is unreachable",
    },
    AnomalyDef {
        name: "timed-out",
        meaning: "A foreground program did not exit in time. The usual cause is waiting for an \
                  unresponsive peer without a timeout.",
        example: "\
(the link from peer2 to peer0 is a black hole)
client -> peer2  GET k1    peer2 waits for peer0 forever   <- the client hangs too",
    },
    AnomalyDef {
        name: "no-file",
        meaning: "A program did not write an expected file. Each program runs in its own \
                  directory. File paths in the scenario are relative to the run's copy of the \
                  `--dir` directory.",
        example: "\
the scenario expects client/result.txt
the client wrote /tmp/result.txt      <- must be in the client's working directory",
    },
    AnomalyDef {
        name: "wrong-file",
        meaning: "A file does not have the expected contents. Trailing whitespace on each line is \
                  ignored. The run's journal shows the traffic between the programs.",
        example: "\
expected  k1=alpha, k2=beta
found     k1=alpha, k2=      <- peer2 read only its own replica, which lacks k2",
    },
    AnomalyDef {
        name: "wrong-exit",
        meaning: "A program did not exit with the code that the scenario expects.",
        example: "\
client: exit status 1      <- expected 0
(see nodes/client.stderr.log for its error output)",
    },
    AnomalyDef {
        name: "wrong-answer",
        meaning: "A program either did not respond to a GET request or returned an unexpected \
                  status or body. The request was sent directly to the program, so faults did not \
                  affect it.",
        example: "\
GET /kv/k1 of peer2
404 not found      <- expected 200",
    },
    AnomalyDef {
        name: "no-traffic",
        meaning: "The scenario requires traffic on a link, but no data was sent over it, so the \
                  result cannot have come from the other programs. Programs must connect to each \
                  other at the addresses in the `PEER_<NAME>_HOST` and `PEER_<NAME>_PORT` \
                  environment variables. Do not communicate through hard-coded ports or shared \
                  files.",
        example: "\
client -> peer0  PUT /kv/k1 \"alpha\"
peer0 -> client  200      <- peer0 never sent anything to peer1 or peer2",
    },
    AnomalyDef {
        name: "forbidden-outcome",
        meaning: "The run had an outcome that a correct program cannot produce under the \
                  scenario's faults. For example, an isolated replica acknowledged a write, or a \
                  replica returned a value that it had never received.",
        example: "\
(all links between peer0 and the other replicas are cut)
client -> peer0  PUT /kv/k1 \"alpha\"
peer0 -> client  200      <- only one replica can have the value",
    },
    AnomalyDef {
        name: "never-acknowledged",
        meaning: "No HTTP write was acknowledged, or no read returned a value, so nothing could be \
                  checked. The usual cause is that the program expects a different path, method or \
                  body than the scenario sends. Describe your program's API in the scenario's \
                  `[workload.write]` and `[workload.read]` tables.",
        example: "\
c0 -> peer0  PUT /kv/k1 \"c0-1\"
peer0 -> c0  404 page not found      <- the program serves /store/k1",
    },
    AnomalyDef {
        name: "version-tie",
        meaning: "Two values for the same key have the same version, so replicas cannot determine \
                  which is newer and may diverge. The usual cause is using a plain counter as the \
                  version: two coordinators that write concurrently pick the same number. Include \
                  the coordinator's name in the version to break ties. If your responses do not \
                  include the tiebreaker, remove `{version}` from the scenario's response \
                  patterns.",
        example: "\
c0 -> peer0  PUT /kv/k1 \"a\"    peer0 -> c0  version 1
c1 -> peer1  PUT /kv/k1 \"b\"    peer1 -> c1  version 1      <- same version as \"a\"",
    },
];
