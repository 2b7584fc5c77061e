# Checks every pull request and every push to the main branch.
name: Pull request

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  gate:
    uses: ./.github/workflows/stages.yml

  quickstart:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/setup-node@v4
        with: { node-version: 26, cache: npm }
      - uses: azure/setup-helm@v4
      - uses: helm/kind-action@v1
        with: { install_only: true }
      - run: npm run kind:up
      - run: npm run kind:demo
      - name: Render the dashboards in Grafana
        run: |
          # The latency panels have a value only while a client is writing.
          kubectl port-forward statefulset/kv-worker 18080:8081 > /dev/null &
          while sleep 1; do curl -s -X PUT -d value localhost:18080/v1/kv/rendering-check || true; done > /dev/null &
          node tools/scripts/bootstrap.mjs dist/test/cluster/grafana/main.js http://127.0.0.1:3000 "$RUNNER_TEMP/dashboards"
      - uses: actions/upload-artifact@v4
        if: always()
        with: { name: dashboards, path: '${{ runner.temp }}/dashboards' }
