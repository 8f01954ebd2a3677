# Runs a campaign in four shards on CircleCI. SPLITBRAIN_WHEEL is the path or URL of the wheel.
version: 2.1
jobs:
  shards:
    docker: [{ image: "python:3" }]
    parallelism: 4
    steps:
      - checkout
      - run: pip install "$SPLITBRAIN_WHEEL"
      - restore_cache: { keys: ["splitbrain-{{ .Branch }}-"] }
      - run: mkdir -p runs/previous
      # The merge step reports the verdict and detects unfinished shards.
      - run: splitbrain campaign campaign.toml --shard auto --compare runs/previous --out "shards/$CIRCLE_NODE_INDEX" || true
      - persist_to_workspace: { root: ., paths: [shards] }
  merge:
    docker: [{ image: "python:3" }]
    steps:
      - checkout
      - attach_workspace: { at: . }
      - run: pip install "$SPLITBRAIN_WHEEL"
      - run: splitbrain campaign --merge shards/* --out merged --junit junit.xml
      # The next campaign continues this one.
      - run:
          command: mkdir -p runs/previous && cp merged/manifest.json merged/results.jsonl runs/previous/
          when: always
      - save_cache: { key: "splitbrain-{{ .Branch }}-{{ epoch }}", paths: [runs/previous], when: always }
      - store_test_results: { path: junit.xml }
      - store_artifacts: { path: merged }
workflows:
  campaign:
    jobs:
      - shards
      - merge: { requires: [shards] }
