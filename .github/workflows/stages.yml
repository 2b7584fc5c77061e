# Runs each stage of .ci/run in its own job.
name: Stages

on:
  workflow_call:
    inputs:
      options:
        description: Options of .ci/run
        type: string
        default: ''

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - id: list
        run: echo "stages=$(.ci/run ${{ inputs.options }} --list | jq -Rnc '[inputs]')" >> "$GITHUB_OUTPUT"

  stage:
    name: ${{ matrix.stage }}
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.list.outputs.stages) }}
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          cache: npm
      - uses: mamba-org/setup-micromamba@v2
      - uses: azure/setup-helm@v4
      - uses: helm/kind-action@v1
        if: startsWith(matrix.stage, 'kubernetes') || matrix.stage == 'soak'
        with: { install_only: true }
      - name: Allow the user namespaces that the disk and signal tests create
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run ${{ inputs.options }} ${{ matrix.stage }}
