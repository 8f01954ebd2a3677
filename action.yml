# A GitHub Action: see docs/how-to/ci.md.
name: Splitbrain
description: Tests a distributed program under faults, with annotations, a summary and pages
inputs:
  command:
    description: test, grade, campaign, cluster or merge
    default: grade
  args:
    description: Its arguments, separated by white space, such as "counter --bin ./node.py"
    required: true
  artifact:
    description: The name under which runs and pages are kept
    default: splitbrain
runs:
  using: composite
  steps:
    - name: Install
      shell: bash
      env:
        REPOSITORY: ${{ github.action_repository }}
        RELEASE: ${{ github.action_ref }}
        GH_TOKEN: ${{ github.token }}
      run: |
        command -v splitbrain && exit
        gh release download "$RELEASE" --repo "$REPOSITORY" --output - \
          --pattern "splitbrain-$(uname -m)-linux.tar.gz" | tar -xzC "$RUNNER_TEMP" splitbrain
        echo "$RUNNER_TEMP" >> "$GITHUB_PATH"
    - name: Run
      shell: bash
      env:
        COMMAND: ${{ inputs.command }}
        ARGS: ${{ inputs.args }}
      run: splitbrain "$COMMAND" --github $ARGS
    - if: always()
      uses: actions/upload-artifact@v4
      with:
        name: ${{ inputs.artifact }}
        path: runs
