# Runs a campaign in four shards on Buildkite agents that have Splitbrain installed.
# PREVIOUS is a directory that all agents share. Each campaign continues the one that is kept there.
env:
  PREVIOUS: /var/lib/splitbrain/previous
steps:
  - command:
      - mkdir -p "$$PREVIOUS"
      - splitbrain campaign campaign.toml --shard auto --compare "$$PREVIOUS" --out "shards/$$BUILDKITE_PARALLEL_JOB"
    parallelism: 4
    artifact_paths: "shards/**/*"
    # The merge step reports the verdict and detects unfinished shards.
    soft_fail: true
  - wait
  - command:
      - buildkite-agent artifact download "shards/*" .
      - splitbrain campaign --merge shards/* --out merged || status=$$?
      - cp merged/manifest.json merged/results.jsonl "$$PREVIOUS"
      - exit "$${status:-0}"
    artifact_paths: "merged/**/*"
