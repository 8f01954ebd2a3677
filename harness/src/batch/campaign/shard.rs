//! `--shard auto`: detects the shard from the environment variables of a CI system or job
//! scheduler.

use results::campaign::Shard;

/// The variable that gives the number of shards when the scheduler provides only a job index.
const SHARD_COUNT_VAR: &str = "SPLITBRAIN_SHARDS";
const SLURM: &str = "Slurm";

/// The supported schedulers, as (name, index variable, count variable, first index).
const SCHEDULERS: [(&str, &str, &str, u32); 8] = [
    (SLURM, "SLURM_ARRAY_TASK_ID", "SLURM_ARRAY_TASK_COUNT", 0),
    ("Kubernetes", "JOB_COMPLETION_INDEX", SHARD_COUNT_VAR, 0),
    ("GitLab", "CI_NODE_INDEX", "CI_NODE_TOTAL", 1),
    ("CircleCI", "CIRCLE_NODE_INDEX", "CIRCLE_NODE_TOTAL", 0),
    (
        "Buildkite",
        "BUILDKITE_PARALLEL_JOB",
        "BUILDKITE_PARALLEL_JOB_COUNT",
        0,
    ),
    ("AWS Batch", "AWS_BATCH_JOB_ARRAY_INDEX", SHARD_COUNT_VAR, 0),
    (
        "Open MPI",
        "OMPI_COMM_WORLD_RANK",
        "OMPI_COMM_WORLD_SIZE",
        0,
    ),
    ("GNU parallel", "PARALLEL_SEQ", SHARD_COUNT_VAR, 1),
];

/// Detects the shard from the environment. Returns it with a message that names the variables used.
///
/// # Errors
///
/// Fails if the variables do not describe a valid shard, or unless exactly one scheduler is
/// detected. Falling back to a default could make every job run the whole campaign unnoticed.
pub(crate) fn detect_shard(
    get_var: impl Fn(&str) -> Option<String>,
) -> Result<(Shard, String), String> {
    let found: Vec<_> = SCHEDULERS
        .into_iter()
        .filter(|scheduler| get_var(scheduler.1).is_some())
        .collect();
    let [(name, index, count, first)] = found[..] else {
        let names = |all: &[(_, &str, _, _)]| {
            all.iter()
                .map(|scheduler| scheduler.1)
                .collect::<Vec<_>>()
                .join(", ")
        };
        return Err(match found.len() {
            0 => format!("none of these variables is set: {}", names(&SCHEDULERS)),
            _ => format!("more than one of these variables is set: {}", names(&found)),
        });
    };
    let parse_var = |name: &str| {
        let text = get_var(name).ok_or(format!(
            "{index} is set, but {name} (the number of shards) is not"
        ))?;
        text.parse::<u32>()
            .map_err(|_| format!("{name} is `{text}`, which is not a number"))
    };
    // A Slurm job array can have any first index and step.
    let slurm_var_or = |variable, default| {
        parse_var(variable)
            .ok()
            .filter(|_| name == SLURM)
            .unwrap_or(default)
    };
    let (first, step) = (
        slurm_var_or("SLURM_ARRAY_TASK_MIN", first),
        slurm_var_or("SLURM_ARRAY_TASK_STEP", 1).max(1),
    );
    let (at, total) = (parse_var(index)?, parse_var(count)?);
    let source = format!("{index}={at} and {count}={total} ({name})");
    let shard = at
        .checked_sub(first)
        .and_then(|at| format!("{}/{total}", u64::from(at / step) + 1).parse().ok());
    shard
        .map(|shard| (shard, format!("shard {shard}, from {source}")))
        .ok_or(format!("{source} do not describe a valid shard"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_shard_from_exactly_one_scheduler() {
        for (vars, expected) in [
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
            let get_var = |name: &str| {
                vars.split(' ')
                    .find_map(|pair| Some(pair.strip_prefix(name)?.strip_prefix('=')?.to_owned()))
            };
            let message = detect_shard(get_var).map_or_else(|error| error, |(_, source)| source);
            assert!(message.contains(expected), "{vars}: {message}");
        }
    }
}
