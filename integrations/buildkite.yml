# Runs a campaign in four shards on Buildkite agents that have Splitbrain installed.
steps:
  - command: splitbrain campaign campaign.toml --shard auto --out "shards/$$BUILDKITE_PARALLEL_JOB"
    parallelism: 4
    artifact_paths: "shards/**/*"
    # The merge step reports the verdict and detects unfinished shards.
    soft_fail: true
  - wait
  - command:
      - buildkite-agent artifact download "shards/*" .
      - splitbrain campaign --merge shards/* --out merged
    artifact_paths: "merged/**/*"
