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
      - uses: actions/checkout@v5
      - uses: OWNER/splitbrain@RELEASE
        with:
          command: campaign
          args: campaign.toml --seed ${{ github.run_id }} --shard ${{ matrix.shard }}/4 --out runs
          artifact: shard-${{ matrix.shard }}
  merge:
    needs: shard
    if: always()
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/download-artifact@v7
      - uses: OWNER/splitbrain@RELEASE
        with:
          command: campaign
          args: --merge shard-*
