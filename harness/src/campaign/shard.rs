//! `--shard auto`: detects the shard from the environment variables of a CI system or job
//! scheduler.

use results::campaign::Shard;

/// The variable that gives the number of shards when the scheduler provides only a job index.
const SHARD_COUNT_VAR: &str = "SPLITBRAIN_SHARDS";
const SLURM: &str = "Slurm";

/// A job scheduler, with the environment variables in which it numbers its jobs.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Scheduler {
    name: &'static str,
    index_var: &'static str,
    count_var: &'static str,
    first_index: u32,
}

const fn scheduler(
    name: &'static str,
    index_var: &'static str,
    count_var: &'static str,
    first_index: u32,
) -> Scheduler {
    Scheduler {
        name,
        index_var,
        count_var,
        first_index,
    }
}

/// The supported schedulers.
const SCHEDULERS: [Scheduler; 8] = [
    scheduler(SLURM, "SLURM_ARRAY_TASK_ID", "SLURM_ARRAY_TASK_COUNT", 0),
    scheduler("Kubernetes", "JOB_COMPLETION_INDEX", SHARD_COUNT_VAR, 0),
    scheduler("GitLab", "CI_NODE_INDEX", "CI_NODE_TOTAL", 1),
    scheduler("CircleCI", "CIRCLE_NODE_INDEX", "CIRCLE_NODE_TOTAL", 0),
    scheduler(
        "Buildkite",
        "BUILDKITE_PARALLEL_JOB",
        "BUILDKITE_PARALLEL_JOB_COUNT",
        0,
    ),
    scheduler("AWS Batch", "AWS_BATCH_JOB_ARRAY_INDEX", SHARD_COUNT_VAR, 0),
    scheduler(
        "Open MPI",
        "OMPI_COMM_WORLD_RANK",
        "OMPI_COMM_WORLD_SIZE",
        0,
    ),
    scheduler("GNU parallel", "PARALLEL_SEQ", SHARD_COUNT_VAR, 1),
];

/// The reason why the environment does not determine a shard.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DetectShardError {
    #[error("none of these variables is set: {}", list_index_vars(&SCHEDULERS))]
    NoScheduler,
    #[error("more than one of these variables is set: {}", list_index_vars(.0))]
    SeveralSchedulers(Vec<Scheduler>),
    #[error("{} is set, but {} (the number of shards) is not", .0.index_var, .0.count_var)]
    MissingCount(Scheduler),
    #[error("{variable} is `{text}`, which is not a number")]
    NotANumber {
        variable: &'static str,
        text: String,
    },
    #[error("{origin} do not describe a valid shard")]
    OutOfRange { origin: String },
    #[error(
        "this job array does not count from 0 or 1 without gaps, so it may be a part of the \
         shards. Name the shard, as in --shard $SLURM_ARRAY_TASK_ID/8"
    )]
    PartialArray,
}

fn list_index_vars(schedulers: &[Scheduler]) -> String {
    let names: Vec<&str> = schedulers
        .iter()
        .map(|scheduler| scheduler.index_var)
        .collect();
    names.join(", ")
}

/// Detects the shard from the environment. Returns it with a message that names the variables used.
///
/// # Errors
///
/// Fails if the variables do not describe a valid shard, or unless exactly one scheduler is
/// detected. Falling back to a default could make every job run the whole campaign unnoticed.
pub(crate) fn detect_shard(
    get_var: impl Fn(&str) -> Option<String>,
) -> Result<(Shard, String), DetectShardError> {
    let found: Vec<Scheduler> = SCHEDULERS
        .into_iter()
        .filter(|scheduler| get_var(scheduler.index_var).is_some())
        .collect();
    let scheduler = match found[..] {
        [] => return Err(DetectShardError::NoScheduler),
        [scheduler] => scheduler,
        _ => return Err(DetectShardError::SeveralSchedulers(found)),
    };
    let Scheduler {
        name,
        index_var,
        count_var,
        mut first_index,
    } = scheduler;

    let parse_var = |variable: &'static str| {
        let text = get_var(variable).ok_or(DetectShardError::MissingCount(scheduler))?;
        text.parse::<u32>()
            .map_err(|_| DetectShardError::NotANumber { variable, text })
    };
    let index = parse_var(index_var)?;
    let count = parse_var(count_var)?;

    let origin = format!("{index_var}={index} and {count_var}={count} ({name})");
    // Slurm counts only the tasks that were submitted together, which may be some of the shards.
    if name == SLURM {
        first_index = parse_var("SLURM_ARRAY_TASK_MIN").unwrap_or(first_index);
        let last_index = parse_var("SLURM_ARRAY_TASK_MAX").ok();
        let has_gaps = last_index.is_some_and(|last| last.abs_diff(first_index) >= count);
        if first_index > 1 || has_gaps {
            return Err(DetectShardError::PartialArray);
        }
    }

    let Some(offset) = index.checked_sub(first_index) else {
        return Err(DetectShardError::OutOfRange { origin });
    };
    let number = u64::from(offset) + 1;
    match format!("{number}/{count}").parse() {
        Ok(shard) => Ok((shard, format!("shard {shard}, from {origin}"))),
        Err(_) => Err(DetectShardError::OutOfRange { origin }),
    }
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
                "SLURM_ARRAY_TASK_ID=3 SLURM_ARRAY_TASK_COUNT=3 SLURM_ARRAY_TASK_MIN=1 \
                 SLURM_ARRAY_TASK_MAX=3",
                "shard 3/3",
            ),
            (
                "SLURM_ARRAY_TASK_ID=3 SLURM_ARRAY_TASK_COUNT=4 SLURM_ARRAY_TASK_MIN=1 \
                 SLURM_ARRAY_TASK_MAX=7",
                "a part of the shards",
            ),
            (
                "SLURM_ARRAY_TASK_ID=3 SLURM_ARRAY_TASK_COUNT=1 SLURM_ARRAY_TASK_MIN=3",
                "a part of the shards",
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
                let prefix = format!("{name}=");
                vars.split(' ')
                    .find_map(|pair| pair.strip_prefix(&prefix))
                    .map(str::to_owned)
            };
            let message = match detect_shard(get_var) {
                Ok((_, origin)) => origin,
                Err(error) => error.to_string(),
            };
            assert!(message.contains(expected), "{vars}: {message}");
        }
    }
}
