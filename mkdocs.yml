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

extra_css:
  - tables.css

nav:
  - Overview: index.md
  - Guides:
      - guides/install.md
      - guides/first-node.md
      - guides/write-a-node.md
      - guides/build-raft.md
      - guides/test-raft.md
      - guides/grade-a-class.md
      - guides/write-an-exercise.md
      - guides/campaigns.md
      - guides/results-and-ci.md
      - guides/debug-a-failure.md
      - guides/test-a-server.md
      - guides/test-your-application.md
      - guides/check-a-history.md
      - guides/troubleshooting.md
  - Reference:
      - reference/how-it-works.md
      - reference/virtual-time.md
      - reference/faults.md
      - reference/protocol.md
      - reference/workloads.md
      - reference/anomalies.md
      - reference/exercises.md
      - reference/programs.md
      - reference/options.md
      - reference/suites.md
      - reference/workload-files.md
      - reference/scripts.md
      - reference/scenarios.md
      - reference/campaign-files.md
      - reference/test-commands.md
      - reference/histories.md
      - reference/formats.md
      - reference/sandbox.md
      - reference/limits.md
      - reference/languages.md
      - reference/zoo.md
  - Evidence:
      - benchmarks.md
      - reference/findings.md
      - reference/comparison.md
      - reference/suite-mutation.md
      - reference/sandbox-tests.md
  - Internals:
      - internals/architecture.md
      - internals/decisions.md
      - internals/dependencies.md
