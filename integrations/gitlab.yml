# GitLab CI job templates to include and extend. See docs/guides/results-and-ci.md.
# SPLITBRAIN_WHEEL is the path or URL of the wheel.

.splitbrain:
  image: python:3
  variables:
    CAMPAIGN: campaign.toml
  before_script:
    - pip install "$SPLITBRAIN_WHEEL"
  artifacts:
    when: always
    paths: [runs]
    reports:
      junit: junit.xml

.splitbrain-grade:
  extends: .splitbrain
  script:
    - splitbrain grade "$SUITE" --bin "$PROGRAM" --junit junit.xml

.splitbrain-shards:
  extends: .splitbrain
  parallel: 4
  cache: { key: splitbrain-$CI_COMMIT_REF_SLUG, paths: [runs/previous], policy: pull }
  script:
    - mkdir -p runs/previous
    - splitbrain campaign "$CAMPAIGN" --shard auto --compare runs/previous --out "runs/shards/$CI_NODE_INDEX"
  # The merge job reports the verdict.
  allow_failure:
    exit_codes: [1, 3]

.splitbrain-merge:
  extends: .splitbrain
  stage: .post
  when: always
  # The next campaign continues this one.
  cache: { key: splitbrain-$CI_COMMIT_REF_SLUG, paths: [runs/previous], policy: push, when: always }
  script:
    - splitbrain campaign --merge runs/shards/* --out runs/merged --junit junit.xml
  after_script:
    - cp runs/merged/manifest.json runs/merged/results.jsonl runs/previous/
