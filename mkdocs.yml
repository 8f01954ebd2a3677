# The documentation site. `make site` builds it into target/site, and fails on a broken link.
site_name: Splitbrain
site_description: A Jepsen-style test harness for distributed systems, with deterministic replay
site_dir: target/site
use_directory_urls: false
strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
not_in_nav: |
  /reference/workloads/
  /decisions/

theme:
  name: material
  font: false
  features: [navigation.tabs, navigation.footer, content.code.copy, search.highlight]
  palette:
    - { media: "(prefers-color-scheme: light)", scheme: default, primary: black, accent: blue }
    - { media: "(prefers-color-scheme: dark)", scheme: slate, primary: black, accent: blue }
markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: { permalink: true }

nav:
  - Home:
      - Overview: index.md
      - Installation: how-to/install.md
      - Grade a node: how-to/grade-a-node.md
      - Run a campaign: how-to/run-campaigns.md
      - Read the tables: how-to/browse-results.md
      - Gate CI: how-to/ci.md
  - Tutorials:
      - tutorials/counter.md
      - tutorials/raft.md
      - tutorials/exercise.md
  - How-to guides:
      - how-to/write-a-node.md
      - how-to/debug-a-failure.md
      - how-to/grade-a-class.md
      - how-to/bring-your-own-assignment.md
      - how-to/check-a-history.md
      - how-to/record-a-history.md
      - how-to/write-a-model.md
      - how-to/test-your-application.md
      - how-to/reproduce-a-flaky-test.md
      - how-to/test-a-server.md
      - how-to/test-an-http-api.md
      - how-to/power-loss.md
      - how-to/maelstrom.md
      - how-to/labrpc.md
      - how-to/find-a-raft-bug.md
      - how-to/troubleshooting.md
  - Concepts:
      - concepts/how-it-works.md
      - concepts/faults.md
      - concepts/rounds.md
      - concepts/consistency.md
      - concepts/virtual-time.md
      - concepts/exploration.md
      - concepts/availability.md
      - concepts/sandbox.md
      - concepts/comparison.md
  - Reference:
      - reference/glossary.md
      - reference/workloads.md
      - reference/faults.md
      - reference/anomalies.md
      - reference/protocol.md
      - reference/services.md
      - reference/programs.md
      - reference/classes.md
      - reference/limits.md
      - reference/test-commands.md
      - reference/formats.md
      - reference/histories.md
      - reference/debugging.md
      - reference/workload-files.md
      - reference/raft-table.md
      - reference/scenarios.md
      - reference/cluster-exercises.md
      - reference/patterns.md
      - reference/suites.md
      - reference/campaigns.md
      - reference/findings.md
      - reference/limitations.md
      - reference/linux.md
      - reference/sandbox.md
      - reference/zoo.md
      - reference/languages.md
  - Internals:
      - architecture.md
      - decisions/README.md
      - benchmarks.md
      - dependencies.md
      - internals/sandbox-tests.md
      - internals/checker-mutation.md
      - reference/suite-mutation.md
