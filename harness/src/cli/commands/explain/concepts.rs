//! The explanations of consistency levels, models and faults for `splitbrain explain`.

use checker::models::ModelKind;
use checker::{Guarantee, Level};
use workloads::options::Fault;

use crate::cli::output::Output;

/// Returns the names of all levels, models and faults, without aliases.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    let faults = Fault::ALL.iter().map(|fault| fault.as_str());
    let models = ModelKind::ALL.iter().map(|model| model.as_str());
    let levels = Level::ALL.into_iter().map(Level::as_str);
    levels.chain(models).chain(faults)
}

/// Joins the names of levels with commas.
pub(crate) fn format_levels(levels: impl Iterator<Item = Level>) -> String {
    levels.map(Level::as_str).collect::<Vec<_>>().join(", ")
}

/// Returns the explanation of the level, model or fault with this name or alias, if there is one.
pub(crate) fn explain(name: &str, output: &Output) -> Option<String> {
    let page = |title: String, text: &str, facts: &[(&str, String)], command: String| {
        let facts = facts.iter().filter(|(_, fact)| !fact.is_empty());
        let facts = facts.map(|(label, fact)| output.wrap(&format!("{label}: {fact}")) + "\n");
        let (text, facts) = (output.wrap(text), facts.collect::<String>());
        format!("{title}\n\n{text}\n{facts}Example:\n\n  splitbrain {command}\n")
    };
    if let Some(level) = Level::from_name(name) {
        let (kind, model) = match level.is_isolation() {
            true => ("isolation", "list-append"),
            false => (
                "consistency",
                first_model(level).map_or("kv", ModelKind::as_str),
            ),
        };
        let aliases = level.aliases().join(", ");
        let levels = Level::ALL.into_iter();
        let weaker = levels.filter(|other| *other != level && level.implies(*other));
        let name = level.as_str();
        return Some(page(
            format!("{name} ({kind} level)"),
            level.definition(),
            &[("Also called", aliases), ("Implies", format_levels(weaker))],
            format!("check history.jsonl --model {model} --level {name}"),
        ));
    }
    if let Ok(model) = name.parse::<ModelKind>() {
        let levels = format_levels(Guarantee::supported_levels(model).iter().copied());
        return Some(page(
            format!("{name} (model)"),
            model_description(model),
            &[("Consistency levels", levels)],
            format!("check history.jsonl --model {name}"),
        ));
    }
    let fault = name.parse::<Fault>().ok()?;
    Some(page(
        format!("{name} (fault)"),
        fault_description(fault),
        &[],
        format!("test -w lin-kv --bin ./node.py --nemesis {name}"),
    ))
}

/// Returns the model that a level applies to, if it is the invariant of a single data type.
fn first_model(level: Level) -> Option<ModelKind> {
    let mut models = ModelKind::ALL.iter().copied();
    let model = models.find(|model| Guarantee::supported_levels(*model).contains(&level));
    model.filter(|_| Level::INVARIANTS.contains(&level))
}

#[expect(clippy::too_many_lines, reason = "one paragraph per model")]
fn model_description(model: ModelKind) -> &'static str {
    match model {
        ModelKind::Register => {
            "A register that holds one value. `write` replaces the value and `read` returns it. \
             Each key is a separate register, and --initial sets its initial value."
        }
        ModelKind::CasRegister => {
            "A register with `read`, `write` and compare-and-set. A `cas` with the value [from, \
             to] changes the register to `to` only if it currently holds `from`."
        }
        ModelKind::Kv => {
            "A key-value store in which each key is a register that supports `read`, `write` and \
             `cas`."
        }
        ModelKind::Counter => {
            "A counter. `add` (or `inc` and `dec`) changes it, and `read` returns the total."
        }
        ModelKind::GSet => {
            "A grow-only set. `add` inserts an element and `read` returns all elements. Elements \
             are never removed."
        }
        ModelKind::Queue => {
            "An unordered queue with `enqueue`, `dequeue` and `drain`. Each enqueued value can be \
             dequeued once, in any order. A `dequeue` returns null if the queue is empty."
        }
        ModelKind::FifoQueue => {
            "A first-in, first-out queue with `enqueue`, `dequeue` and `drain`. A `dequeue` \
             returns the oldest value, or null if the queue is empty."
        }
        ModelKind::Stack => {
            "A last-in, first-out stack. `push` adds a value, and `pop` removes and returns the \
             newest one."
        }
        ModelKind::PriorityQueue => {
            "A priority queue of integers. `insert` adds a value, and `take` removes and returns \
             the largest one."
        }
        ModelKind::Set => {
            "A set with `add`, `remove`, `contains` (which returns true or false) and `read` \
             (which returns all elements)."
        }
        ModelKind::OrSet => {
            "An observed-remove set, with the same operations as `set`. Under eventual \
             consistency, a `remove` cancels only the adds that it could have observed, so a \
             concurrent add wins."
        }
        ModelKind::Mutex => {
            "A lock with `acquire` and `release` operations. At most one client can hold the lock \
             at a time. If an `acquire` returns a number, that number is checked as a fencing \
             token."
        }
        ModelKind::Semaphore => {
            "A lock that several clients can hold at once, with `acquire` and `release` \
             operations. --permits sets the maximum number of holders."
        }
        ModelKind::Log => {
            "An append-only log. `append` adds a value and may return its offset, `read` returns \
             the whole log, and `poll` reads from a given offset."
        }
        ModelKind::MvRegister => {
            "A multi-value register. `write` stores a [value, vector clock] pair, and `read` \
             returns every pair that has not been superseded by a later clock."
        }
        ModelKind::LwwRegister => {
            "A last-writer-wins register. `write` and `read` use [value, timestamp] pairs, and \
             the highest timestamp wins. If timestamps are equal, either value may win."
        }
        ModelKind::Text => {
            "A string. `put` replaces it, `append` adds to its end, and `get` returns it."
        }
        ModelKind::Deque => {
            "A double-ended queue. Values can be added and removed at both the front and the \
             back."
        }
        ModelKind::ReentrantMutex => {
            "A lock that can be acquired again by its current holder. The lock becomes free once \
             every `acquire` has been matched by a `release`."
        }
        ModelKind::CountingSemaphore => {
            "A semaphore with `acquire` and `release` operations. Permits have no owner, so any \
             client can release one. --permits sets the number of permits."
        }
        ModelKind::Bank => {
            "Jepsen's bank. `transfer` takes {from, to, amount}, and `read` returns the balance of \
             each account. --initial sets the initial balances or their total."
        }
        ModelKind::UniqueIds => {
            "An ID generator. `generate` returns an ID, which may be any value."
        }
        ModelKind::ListAppend => {
            "Transactions over lists, as in Elle. Each `txn` is a list of `append` and `r` (read) \
             micro-operations. A value must not be appended to the same key twice."
        }
        ModelKind::RwRegister => {
            "Transactions over registers, as in Elle. Each `txn` is a list of `w` (write) and `r` \
             (read) micro-operations. A value must not be written to the same key twice."
        }
    }
}

fn fault_description(fault: Fault) -> &'static str {
    match fault {
        Fault::Partition => {
            "Splits the network so that some nodes cannot reach others, then heals the partition. \
             Each partition has a random shape: two halves, a single isolated node, an isolated \
             minority, or a ring in which every node sees a different majority. Clients can still \
             reach their nodes."
        }
        Fault::Oneway => {
            "Drops all messages in one direction between some pairs of nodes, while the other \
             direction keeps working. For example, n0 receives messages from n1, but n1 receives \
             none from n0."
        }
        Fault::Loss => {
            "Drops 10% to 50% of the messages between nodes while the fault is active. For a \
             constant loss rate throughout the run, use --loss instead."
        }
        Fault::Duplicate => {
            "Delivers 20% to 60% of the messages between nodes twice while the fault is active. \
             For a constant rate throughout the run, use --duplicate instead."
        }
        Fault::Reorder => {
            "Holds back 20% to 60% of the messages between nodes for up to 200 ms, so that later \
             messages overtake them."
        }
        Fault::Delay => "Adds 50 to 500 ms of latency to half of the links between nodes.",
        Fault::Kill => {
            "Kills a single node or a minority of the nodes with SIGKILL. Each node is restarted \
             later and receives init again. A killed node loses its in-memory state but keeps the \
             files in its working directory, even if it has not synced them."
        }
        Fault::Power => {
            "Cuts the power to one node, a majority or all nodes, often during a sync. Each node \
             is killed, loses a random part of the file changes that it has not made durable with \
             fsync, and is restarted later. This includes created, renamed and removed files. To \
             lose power at every sync in turn, use --crash-points. This fault requires virtual \
             time."
        }
        Fault::Pause => {
            "Temporarily suspends a single node or a minority of the nodes, simulating a long \
             garbage collection pause. A paused node keeps its state, but its leases and timers \
             may have expired by the time it resumes."
        }
        Fault::Skew => {
            "Skews the clocks on a single node or a minority of the nodes. Either the wall clock \
             jumps by up to 5 seconds, or all clocks run up to 5% fast or slow. This fault \
             requires virtual time."
        }
        Fault::Isolate => {
            "Cuts one node off from all other nodes for the middle half of the run. Clients can \
             still reach the isolated node. This single long partition helps to detect nodes that \
             share state outside the network."
        }
    }
}
