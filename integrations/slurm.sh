#!/bin/sh
# Submits a campaign as an array, and its merge after it; prints the ids of both jobs.
# A shard that is requeued goes on where it was. All machines must see this directory.
set -eu
: "${3:?usage: slurm.sh CAMPAIGN.toml SHARDS OUT}"
export CAMPAIGN="$1" OUT="$3"
mkdir -p "$OUT/logs"

array=$(sbatch --parsable --array="1-$2" --requeue --open-mode=append --output="$OUT/logs/%a" --wrap '
    exec splitbrain campaign "$CAMPAIGN" --shard auto --jobs "${SLURM_CPUS_PER_TASK:-1}" \
        --out "$OUT/shards/$SLURM_ARRAY_TASK_ID"')
echo "$array"
# A shard that finds a violation exits with 1, so the merge must follow any end.
sbatch --parsable --dependency="afterany:${array%;*}" --output="$OUT/logs/merge" --wrap '
    exec splitbrain merge "$OUT"/shards/* --out "$OUT/merged"'
