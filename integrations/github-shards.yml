# A workflow that runs a campaign on four runners. See docs/guides/results-and-ci.md.
name: Campaign
on:
  schedule: [{ cron: "0 3 * * *" }]
jobs:
  shard:
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/cache/restore@v6
        with:
          path: runs/previous
          key: splitbrain-${{ github.run_id }}
          restore-keys: splitbrain-
      - run: mkdir -p runs/previous
      - uses: OWNER/splitbrain@RELEASE
        with:
          command: campaign
          args: campaign.toml --shard ${{ matrix.shard }}/4 --compare runs/previous --out runs/shard
          artifact: shard-${{ matrix.shard }}
  merge:
    needs: shard
    if: always()
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/download-artifact@v8
      - uses: OWNER/splitbrain@RELEASE
        with:
          command: campaign
          args: --merge shard-*/shard --out runs/merged
      # The next campaign continues this one.
      - if: always()
        run: mkdir -p runs/previous && cp runs/merged/manifest.json runs/merged/results.jsonl runs/previous/
      - if: always() && hashFiles('runs/previous/manifest.json')
        uses: actions/cache/save@v6
        with:
          path: runs/previous
          key: splitbrain-${{ github.run_id }}-${{ github.run_attempt }}
