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
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/setup-node@v4
        with: { node-version: 24, cache: npm }
      - uses: azure/setup-helm@v4
      - run: npm run check
      - run: .ci/client-package

  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        # The oldest supported version, and the version in the container image.
        node: ['20.19', '24']
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/setup-node@v4
        with: { node-version: '${{ matrix.node }}', cache: npm }
      - run: npm test

  system-test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/setup-node@v4
        with: { node-version: 24, cache: npm }
      - uses: azure/setup-helm@v4
      - name: Install the programs that the tests use
        run: |
          .ci/install-tools
          echo "$(go env GOPATH)/bin" >> "$GITHUB_PATH"
      - run: npm test -- --system

  quickstart:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/setup-node@v4
        with: { node-version: 24, cache: npm }
      - uses: azure/setup-helm@v4
      - uses: helm/kind-action@v1
        with: { install_only: true }
      - run: npm run kind:up
      - run: npm run kind:demo
      - name: Render the dashboards in Grafana
        run: |
          # The latency panels have a value only while a client is writing.
          kubectl port-forward svc/kv 18080:80 > /dev/null &
          while sleep 1; do curl -s -X PUT -d value localhost:18080/v1/kv/rendering-check || true; done > /dev/null &
          node tools/scripts/bootstrap.mjs dist/test/cluster/grafana/main.js http://127.0.0.1:3000 "$RUNNER_TEMP/dashboards"
      - uses: actions/upload-artifact@v4
        if: always()
        with: { name: dashboards, path: '${{ runner.temp }}/dashboards' }

  kind:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/setup-node@v4
        with: { node-version: 24, cache: npm }
      - uses: azure/setup-helm@v4
      - uses: helm/kind-action@v1
        with: { cluster_name: kvorum, config: manifests/kind.yaml }
      - name: Build and load the image
        run: |
          docker build --tag kvorum:ci .
          kind load docker-image kvorum:ci --name kvorum
      - name: Install the chart and run the scenarios
        run: npm test -- --cluster --image kvorum:ci --keep install documented-commands helm-test access-control pod-deleted transactions connect-application documented-manifests
      - name: Collect the cluster logs
        if: failure()
        run: kind export logs "$RUNNER_TEMP/kind-logs" --name kvorum
      - uses: actions/upload-artifact@v4
        if: failure()
        with: { name: kind-logs, path: '${{ runner.temp }}/kind-logs' }
