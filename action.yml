# The Splitbrain GitHub Action. See docs/guides/results-and-ci.md.
name: Splitbrain
description: Test a distributed system under faults, with annotations, a job summary and HTML reports
inputs:
  command:
    description: The command to run (test, grade, campaign or replay)
    default: grade
  args:
    description: Arguments for the command, separated by whitespace, such as "counter --bin ./node.py"
    required: true
  artifact:
    description: Name of the artifact that stores the run directories and HTML reports
    default: splitbrain
runs:
  using: composite
  steps:
    - name: Install
      shell: bash
      env:
        REPOSITORY: ${{ github.action_repository }}
        REF: ${{ github.action_ref }}
        GH_TOKEN: ${{ github.token }}
      run: |
        command -v splitbrain && exit
        # REF can be a tag, a branch or a commit. Only the commit of a release has a binary.
        tag=v$(sed -n 's/^version = "\(.*\)"$/\1/p' "$GITHUB_ACTION_PATH/Cargo.toml")
        commit_of() { gh api "repos/$REPOSITORY/commits/$1" --jq .sha; }
        mkdir -p "$RUNNER_TEMP/bin"
        if released=$(commit_of "$tag") && [ "$released" = "$(commit_of "$REF")" ]; then
          gh release download "$tag" --repo "$REPOSITORY" --output - \
            --pattern "splitbrain-$(uname -m)-linux.tar.gz" | tar -xzC "$RUNNER_TEMP/bin" splitbrain
        else
          cargo install --locked --path "$GITHUB_ACTION_PATH/harness" --root "$RUNNER_TEMP"
        fi
        echo "$RUNNER_TEMP/bin" >> "$GITHUB_PATH"
    # Ubuntu 24.04 restricts user namespaces. Your own programs run anyway, but in a partial sandbox.
    - name: Allow the full sandbox
      if: runner.environment == 'github-hosted'
      shell: bash
      run: sudo -n sysctl -qw kernel.apparmor_restrict_unprivileged_userns=0 || true
    - name: Run
      shell: bash
      env:
        COMMAND: ${{ inputs.command }}
        ARGS: ${{ inputs.args }}
      run: splitbrain "$COMMAND" --github $ARGS
    - if: always()
      uses: actions/upload-artifact@v7
      with:
        name: ${{ inputs.artifact }}
        path: runs
