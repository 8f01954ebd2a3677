#!/bin/sh
# Submits a campaign as a job array, followed by a merge job, and prints both job IDs.
# A requeued shard resumes where it stopped. This directory must be shared by all machines.
set -eu
: "${3:?usage: slurm.sh CAMPAIGN.toml SHARDS OUT}"
export CAMPAIGN="$1" OUT="$3"
# Elsewhere in the project, the logs would count as inputs of the campaign.
mkdir -p runs/logs

array=$(sbatch --parsable --array="1-$2" --requeue --open-mode=append --output="runs/logs/%a" --wrap '
    exec splitbrain campaign "$CAMPAIGN" --shard auto --jobs "${SLURM_CPUS_PER_TASK:-1}" \
        --out "$OUT/shards/$SLURM_ARRAY_TASK_ID"')
echo "$array"
# A shard that finds a violation exits with 1, so the merge must run after any exit status.
sbatch --parsable --dependency="afterany:${array%;*}" --output="runs/logs/merge" --wrap '
    exec splitbrain campaign --merge "$OUT"/shards/* --out "$OUT/merged"'
