# Publishes what `make dist` builds, for every tag such as v0.2.0.
name: Release
on:
  push:
    tags: ["v*"]
jobs:
  gate:
    uses: ./.github/workflows/ci.yml
  build:
    strategy:
      matrix:
        # One runner for each architecture.
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v4
      - run: rustup update stable && make dist
      - name: The tag is the version
        run: test "$(dist/splitbrain --version)" = "splitbrain ${GITHUB_REF_NAME#v}"
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.runner }}
          path: dist/splitbrain[-_]*
  publish:
    needs: [gate, build]
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      contents: write
      id-token: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          merge-multiple: true
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --generate-notes splitbrain*
        env:
          GH_TOKEN: ${{ github.token }}
      - run: mkdir dist && mv ./*.whl dist
      - uses: pypa/gh-action-pypi-publish@release/v1
