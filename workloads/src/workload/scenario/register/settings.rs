//! The workload's settings in a scenario file.

use checker::Level;
use schemars::JsonSchema;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};

use super::mapping::{HttpMapping, RawHttpMapping};
use crate::options::{
    MAX_DURATION_MS, MAX_DURATION_S, MAX_POINTS, MAX_RATE, MIN_POSITIVE, unknown_name_message,
};

/// The client workload: its operations, their HTTP requests and the required consistency level.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Settings {
    /// The required consistency level. The default is `regular` (quorum visibility).
    #[serde(deserialize_with = "level")]
    #[schemars(with = "String", extend("enum" = Level::CONSISTENCY.map(Level::as_str)))]
    pub level: Level,
    /// The points awarded if the workload passes.
    #[schemars(range(min = 0, max = MAX_POINTS))]
    pub points: u32,
    /// The number of keys to write and read.
    #[schemars(range(min = 1, max = MAX_RATE))]
    pub keys: u64,
    /// Operations per second, across all clients.
    #[schemars(range(min = MIN_POSITIVE, max = MAX_RATE))]
    pub rate: f64,
    /// How long clients keep starting new operations, in seconds.
    #[schemars(range(min = MIN_POSITIVE, max = MAX_DURATION_S))]
    pub time_limit_s: f64,
    /// The request timeout, in milliseconds.
    #[schemars(range(min = 1, max = MAX_DURATION_MS))]
    pub timeout_ms: u64,
    /// The fraction of operations that are reads, unless a client overrides it.
    #[schemars(range(min = 0, max = 1))]
    pub read_share: f64,
    /// The fraction of requests of each kind that every replica must complete. The default is 0.9,
    /// or 0 (no check) if the scenario has faults.
    #[schemars(range(min = 0, max = 1))]
    pub availability: f64,
    /// Replicas that are exempt from `availability`, because faults leave them without a quorum.
    pub may_refuse: Vec<String>,
    // The `write` and `read` tables as deserialized. They are parsed into `mapping`.
    #[serde(flatten)]
    pub(crate) written: RawHttpMapping,
    /// The parsed HTTP request templates and response patterns.
    #[serde(skip)]
    pub mapping: HttpMapping,
    /// The clients, in file order.
    #[serde(skip)]
    pub clients: Vec<ClientSetup>,
}

/// A client that sends one request at a time.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
pub struct ClientSetup {
    /// The client's name (letters, digits and `-`). Must be unique among clients and programs.
    #[schemars(regex(pattern = "^[A-Za-z0-9-]+$"), example = &"c0")]
    pub name: String,
    /// The programs that the client sends requests to, in round-robin order.
    #[schemars(length(min = 1), extend("examples" = [["peer0"]]))]
    pub to: Vec<String>,
    /// The fraction of this client's operations that are reads. Defaults to the workload's
    /// `read_share`.
    #[serde(default)]
    #[schemars(range(min = 0, max = 1))]
    pub reads: f64,
}

fn level<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Level, D::Error> {
    let name = String::deserialize(deserializer)?;
    let known = || Level::CONSISTENCY.into_iter().map(Level::as_str);
    Level::from_name(&name)
        .filter(|level| !level.is_isolation())
        .ok_or_else(|| D::Error::custom(unknown_name_message("level", &name, known())))
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            level: Level::Regular,
            points: 10,
            keys: 3,
            rate: 100.0,
            time_limit_s: 3.0,
            timeout_ms: 1000,
            read_share: 0.5,
            availability: 0.9,
            may_refuse: Vec::new(),
            written: RawHttpMapping::default(),
            mapping: HttpMapping::default(),
            clients: Vec::new(),
        }
    }
}

impl Settings {
    /// Returns the clients for a scenario that defines none: one per program and, if there are
    /// several programs, one that sends to all of them in round-robin order.
    #[must_use]
    pub fn default_clients(&self, programs: &[String]) -> Vec<ClientSetup> {
        let client = |number: usize, to: &[String]| ClientSetup {
            name: format!("c{number}"),
            to: to.to_vec(),
            reads: self.read_share,
        };
        let own = programs.iter().enumerate();
        let mut all: Vec<ClientSetup> = own
            .map(|(number, program)| client(number, std::slice::from_ref(program)))
            .collect();
        if programs.len() > 1 {
            all.push(client(programs.len(), programs));
        }
        all
    }

    /// Returns one client for each program, named `c1`, `c2` and so on.
    pub(crate) fn clients_per_node(&self, programs: &[String]) -> Vec<ClientSetup> {
        let client = |(number, program): (usize, &String)| ClientSetup {
            name: format!("c{number}"),
            to: vec![program.clone()],
            reads: self.read_share,
        };
        (1..).zip(programs).map(client).collect()
    }
}
