//! `--shard auto`: the shard that a scheduler has put into the environment.

use results::campaign::Shard;

/// For schedulers that tell a job its index and not the number of jobs.
const OWN_COUNT: &str = "SPLITBRAIN_SHARDS";
const SLURM: &str = "Slurm";

/// Each scheduler with its variables for index and count, and its first index.
const SCHEDULERS: [(&str, &str, &str, u32); 8] = [
    (SLURM, "SLURM_ARRAY_TASK_ID", "SLURM_ARRAY_TASK_COUNT", 0),
    ("Kubernetes", "JOB_COMPLETION_INDEX", OWN_COUNT, 0),
    ("GitLab", "CI_NODE_INDEX", "CI_NODE_TOTAL", 1),
    ("CircleCI", "CIRCLE_NODE_INDEX", "CIRCLE_NODE_TOTAL", 0),
    (
        "Buildkite",
        "BUILDKITE_PARALLEL_JOB",
        "BUILDKITE_PARALLEL_JOB_COUNT",
        0,
    ),
    ("AWS Batch", "AWS_BATCH_JOB_ARRAY_INDEX", OWN_COUNT, 0),
    (
        "Open MPI",
        "OMPI_COMM_WORLD_RANK",
        "OMPI_COMM_WORLD_SIZE",
        0,
    ),
    ("GNU parallel", "PARALLEL_SEQ", OWN_COUNT, 1),
];

/// The shard, and a sentence that says where it is from.
///
/// # Errors
/// Unless exactly one scheduler is there. Otherwise every job might run everything, and pass.
pub fn shard_of_environment(
    variable: impl Fn(&str) -> Option<String>,
) -> Result<(Shard, String), String> {
    let found: Vec<_> = SCHEDULERS
        .into_iter()
        .filter(|one| variable(one.1).is_some())
        .collect();
    let [(name, index, count, first)] = found[..] else {
        let names =
            |all: &[(_, &str, _, _)]| all.iter().map(|one| one.1).collect::<Vec<_>>().join(", ");
        return Err(match found.len() {
            0 => format!("none of these variables is set: {}", names(&SCHEDULERS)),
            _ => format!("more than one of these variables is set: {}", names(&found)),
        });
    };
    let number = |name: &str| {
        let text = variable(name).ok_or(format!(
            "{index} is set, but {name} (the number of shards) is not"
        ))?;
        text.parse::<u32>()
            .map_err(|_| format!("{name} is `{text}`, which is not a number"))
    };
    // An array of Slurm begins and steps as its user likes.
    let of_slurm = |variable, usual| {
        number(variable)
            .ok()
            .filter(|_| name == SLURM)
            .unwrap_or(usual)
    };
    let (first, step) = (
        of_slurm("SLURM_ARRAY_TASK_MIN", first),
        of_slurm("SLURM_ARRAY_TASK_STEP", 1).max(1),
    );
    let (at, of) = (number(index)?, number(count)?);
    let source = format!("{index}={at} and {count}={of} ({name})");
    let shard = at
        .checked_sub(first)
        .and_then(|at| format!("{}/{of}", u64::from(at / step) + 1).parse().ok());
    shard
        .map(|shard| (shard, format!("shard {shard}, from {source}")))
        .ok_or(format!("{source} do not describe a valid shard"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exactly_one_pair_is_read() {
        for (set, expected) in [
            (
                "CI_NODE_INDEX=1 CI_NODE_TOTAL=4",
                "shard 1/4, from CI_NODE_INDEX=1",
            ),
            ("JOB_COMPLETION_INDEX=1 SPLITBRAIN_SHARDS=4", "shard 2/4"),
            (
                "SLURM_ARRAY_TASK_ID=9 SLURM_ARRAY_TASK_COUNT=3 SLURM_ARRAY_TASK_MIN=5 SLURM_ARRAY_TASK_STEP=2",
                "shard 3/3",
            ),
            (
                "JOB_COMPLETION_INDEX=1",
                "SPLITBRAIN_SHARDS (the number of shards) is not",
            ),
            (
                "CI_NODE_INDEX=0 CI_NODE_TOTAL=4",
                "do not describe a valid shard",
            ),
            (
                "CIRCLE_NODE_INDEX=4 CIRCLE_NODE_TOTAL=4",
                "do not describe a valid shard",
            ),
            (
                "CI_NODE_INDEX=1 CI_NODE_TOTAL=4 PARALLEL_SEQ=1",
                "more than one",
            ),
            ("CI_NODE_TOTAL=1", "none"),
        ] {
            let variable = |name: &str| {
                set.split(' ')
                    .find_map(|pair| Some(pair.strip_prefix(name)?.strip_prefix('=')?.to_owned()))
            };
            let said = shard_of_environment(variable).map_or_else(|error| error, |(_, said)| said);
            assert!(said.contains(expected), "{set}: {said}");
        }
    }
}
