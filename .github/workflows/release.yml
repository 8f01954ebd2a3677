# Publishes what `make dist` builds, for every tag such as v0.2.0. See CONTRIBUTING.md.
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  gate:
    uses: ./.github/workflows/ci.yml
  build:
    strategy:
      matrix:
        # One runner for each architecture.
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # The toolchain of the gate.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
      - run: apt-get -q update && make dist
      - name: The tag is the version
        run: test "$(dist/splitbrain --version)" = "splitbrain ${GITHUB_REF_NAME#v}"
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.runner }}
          path: dist/splitbrain[-_]*
  install:
    needs: build
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: ${{ matrix.runner }}
      - run: sha256sum --check ./*.sha256 && pipx run twine check --strict ./*.whl
      - run: sudo dpkg --install ./*.deb && python3 -m venv venv && venv/bin/pip install ./*.whl
      - name: Each installation grades a node
        run: |
          for prefix in /usr "$PWD/venv"; do
            "$prefix/bin/splitbrain" grade counter --item cluster --bin "$prefix/share/splitbrain/examples/counter.py"
          done
  publish:
    needs: [gate, install]
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      contents: write
      id-token: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
          path: packages
      # A draft is private, and an upload to PyPI cannot be undone.
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file CHANGELOG.md packages/*
      - run: mkdir dist && cp packages/*.whl dist
      - uses: pypa/gh-action-pypi-publish@release/v1
      - run: gh release edit "$GITHUB_REF_NAME" --draft=false
