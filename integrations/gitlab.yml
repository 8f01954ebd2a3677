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
  script:
    - splitbrain campaign "$CAMPAIGN" --shard auto --out "runs/shards/$CI_NODE_INDEX"
  # The merge job reports the verdict.
  allow_failure:
    exit_codes: [1, 3]

.splitbrain-merge:
  extends: .splitbrain
  stage: .post
  when: always
  script:
    - splitbrain campaign --merge runs/shards/* --out runs/merged --junit junit.xml
