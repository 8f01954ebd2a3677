//! The explanations of consistency levels, models and faults for `splitbrain explain`.

use checker::models::ModelKind;
use checker::{Guarantee, Isolation, Level};
use workloads::options::Fault;

use crate::cli::output::Output;

fn all_levels() -> impl Iterator<Item = Level> {
    let isolation = Isolation::ALL.iter().copied().map(Level::Isolation);
    Level::ALL.into_iter().chain(isolation)
}

/// Returns the names of all levels, models and faults, without aliases.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    let faults = Fault::ALL.iter().map(|fault| fault.as_str());
    let models = ModelKind::ALL.iter().map(|model| model.as_str());
    all_levels().map(Level::as_str).chain(models).chain(faults)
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
    if let Some(level) =
        Level::from_name(name).or_else(|| Isolation::from_name(name).map(Level::Isolation))
    {
        let (kind, model, aliases) = match level {
            Level::Isolation(level) => ("isolation", "list-append", level.aliases().join(", ")),
            _ => ("consistency", "kv", String::new()),
        };
        let weaker = all_levels().filter(|other| *other != level && level.implies(*other));
        let name = level.as_str();
        return Some(page(
            format!("{name} ({kind} level)"),
            level_description(level),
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

fn level_description(level: Level) -> &'static str {
    match level {
        Level::Linearizable => {
            "Every operation appears to take effect atomically at some point between its \
             invocation and its completion, as if there were a single copy of the data. Once a \
             write completes, every read that starts later returns that value or a newer one \
             (Herlihy and Wing, 1990)."
        }
        Level::Sequential => {
            "All operations appear to take effect in a single order that preserves the order of \
             each client's own operations. That order need not match real time, so a read may be \
             arbitrarily stale (Lamport, 1979)."
        }
        Level::Regular => {
            "A read never returns a value that was overwritten before the read started. While a \
             write is in progress, reads may return either the old or the new value, and may even \
             alternate between them (Lamport, 1986)."
        }
        Level::CausalConvergence => {
            "Causal consistency, plus agreement on conflicts: all clients order concurrent writes \
             in the same way, so clients that have seen the same writes read the same value (CCv \
             in Bouajjani et al., 2017)."
        }
        Level::CausalMemory => {
            "Causal consistency, plus a stable view for each client: all of a client's reads must \
             be consistent with a single order of writes. Different clients may order concurrent \
             writes differently (Ahamad et al., 1995)."
        }
        Level::Causal => {
            "A client that sees a write also sees every write that causally precedes it, including \
             everything the writer had previously read or written. Concurrent writes may be seen \
             in any order, and that order may change from one read to the next (CC in Bouajjani et \
             al., 2017)."
        }
        Level::Pram => {
            "Pipelined RAM, also called FIFO consistency. Writes from any one client are seen by \
             all clients in the order they were issued. Writes from different clients may be seen \
             in different orders (Lipton and Sandberg, 1988)."
        }
        Level::ReadYourWrites => {
            "After a client writes a value, its own reads return that value or a newer one. Other \
             clients may still read older values. This is one of the four session guarantees \
             (Terry et al., 1994)."
        }
        Level::MonotonicReads => {
            "Once a client has read a value, it never reads an older one. Its reads may be stale, \
             but they never go backward. This is one of the four session guarantees (Terry et \
             al., 1994)."
        }
        Level::MonotonicWrites => {
            "A client that sees a write also sees all earlier writes by the same writer. This is \
             one of the four session guarantees (Terry et al., 1994)."
        }
        Level::WritesFollowReads => {
            "A client that sees a write also sees every write that the writer had previously read. \
             For example, a reply is never visible without the original post. This is one of the \
             four session guarantees (Terry et al., 1994)."
        }
        Level::Eventual => {
            "Once writes stop, all replicas converge on the same value. Until then, reads may be \
             stale and may disagree with each other."
        }
        Level::Isolation(level) => isolation_description(level),
    }
}

#[expect(clippy::too_many_lines, reason = "one paragraph per level")]
fn isolation_description(level: Isolation) -> &'static str {
    match level {
        Isolation::ReadUncommitted => {
            "Prohibits dirty writes (G0): if two transactions write the same keys, their writes \
             are ordered the same way on every key. Transactions may still read uncommitted data \
             (Adya, 1999)."
        }
        Isolation::ReadCommitted => {
            "A transaction sees another transaction's writes only if they are committed and final. \
             This prohibits aborted reads (G1a), intermediate reads (G1b) and circular information \
             flow (G1c). Lost updates and read skew are still allowed (Adya, 1999)."
        }
        Isolation::MonotonicAtomicView => {
            "Read committed, with one more rule: once a transaction has seen one of another \
             transaction's writes, its later reads also see the rest of them."
        }
        Isolation::ReadAtomic => {
            "A transaction sees either all of another transaction's writes or none of them. This \
             prohibits fractured reads, but allows lost updates and write skew."
        }
        Isolation::CursorStability => {
            "Read committed without lost updates: when a transaction reads a key and then writes \
             it, no other transaction writes that key in between (Adya, 1999)."
        }
        Isolation::ConsistentView => {
            "A transaction sees all the effects of every transaction that it depends on. This \
             prohibits read skew (G-single) and lost updates, but allows write skew (Adya, 1999)."
        }
        Isolation::RepeatableRead => {
            "Transactions that access items by key appear to run one at a time, which prohibits \
             write skew (G2-item). This level differs from serializability only in allowing \
             phantoms in predicate reads (Adya, 1999)."
        }
        Isolation::SnapshotIsolation => {
            "Each transaction reads from one consistent snapshot. If two concurrent transactions \
             write the same key, at most one of them commits. Write skew is allowed."
        }
        Isolation::Serializable => {
            "Transactions appear to run one at a time, in some order. That order need not match \
             real time, so a transaction may read stale data."
        }
        Isolation::StrongSessionReadUncommitted => {
            "Read uncommitted, plus session order: each transaction must be ordered after all \
             earlier transactions from the same client."
        }
        Isolation::StrongSessionReadCommitted => {
            "Read committed, plus session order: each transaction must be ordered after all \
             earlier transactions from the same client."
        }
        Isolation::StrongSessionSnapshotIsolation => {
            "Snapshot isolation, plus session order: a transaction's snapshot includes all earlier \
             transactions from the same client (Daudjee and Salem, 2006)."
        }
        Isolation::StrongSessionSerializable => {
            "Serializability, plus session order: each transaction must be ordered after all \
             earlier transactions from the same client (Daudjee and Salem, 2004)."
        }
        Isolation::StrongReadUncommitted => {
            "Read uncommitted, plus real-time order: a transaction must be ordered after every \
             transaction that completed before it started."
        }
        Isolation::StrongReadCommitted => {
            "Read committed, plus real-time order: a transaction must be ordered after every \
             transaction that completed before it started."
        }
        Isolation::StrongSnapshotIsolation => {
            "Snapshot isolation, plus real-time order: a transaction's snapshot includes every \
             transaction that committed before it started (Daudjee and Salem, 2006)."
        }
        Isolation::StrictSerializable => {
            "Transactions appear to run one at a time, each at some point between its invocation \
             and its completion. This is the strongest isolation level and the transactional \
             equivalent of linearizability."
        }
    }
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
             files in its working directory."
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
