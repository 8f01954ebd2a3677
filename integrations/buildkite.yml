# A campaign in four shards, on agents of Buildkite that have Splitbrain.
steps:
  - command: splitbrain campaign campaign.toml --shard auto --out "shards/$$BUILDKITE_PARALLEL_JOB"
    parallelism: 4
    artifact_paths: "shards/**/*"
    # The merge has the verdict, and notices a shard that has not ended.
    soft_fail: true
  - wait
  - command:
      - buildkite-agent artifact download "shards/*" .
      - splitbrain merge shards/* --out merged
    artifact_paths: "merged/**/*"
