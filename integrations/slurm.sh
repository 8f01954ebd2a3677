#!/bin/sh
# Submits a campaign or a class as a job array, followed by a merge job, and prints both job IDs.
# A requeued shard resumes where it stopped. This directory must be shared by all machines.
# A campaign with a new OUT continues the one in PREVIOUS (runs/previous), and then replaces it.
set -eu
: "${4:?usage: slurm.sh SHARDS OUT (campaign FILE | grade SUITE --all DIR) [FLAGS]}"
export SHARDS="$1" OUT="$2" COMMAND="$3"
shift 2
# Elsewhere in the project, the logs would count as inputs.
mkdir -p runs/logs
export PREVIOUS="${PREVIOUS:-runs/previous}"
if [ "$COMMAND" = campaign ]; then
    mkdir -p "$PREVIOUS"
    set -- "$@" --compare "$PREVIOUS"
fi

array=$(sbatch --parsable --array="1-$SHARDS" --requeue --open-mode=append --output="runs/logs/%a" \
    /dev/stdin "$@" <<'END'
#!/bin/sh
exec splitbrain "$@" --shard "$SLURM_ARRAY_TASK_ID/$SHARDS" --jobs "${SLURM_CPUS_PER_TASK:-1}" \
    --out "$OUT/shards/$SLURM_ARRAY_TASK_ID"
END
)
echo "$array"
# A shard that finds a violation exits with 1, so the merge must run after any exit status.
sbatch --parsable --dependency="afterany:${array%;*}" --output="runs/logs/merge" --wrap '
    splitbrain "$COMMAND" --merge "$OUT"/shards/* --out "$OUT/merged"
    status=$?
    [ "$COMMAND" != campaign ] || cp "$OUT/merged/manifest.json" "$OUT/merged/results.jsonl" "$PREVIOUS"
    exit $status'
