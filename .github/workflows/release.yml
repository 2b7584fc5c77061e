# Publishes and signs a release, and attests its build provenance. Triggered by a tag such as v0.3.0 on a revision
# prepared with `npm run release -- --prepare`. A failed run can safely be rerun.
#
# Variables and secrets of the environment `release`:
#   KVORUM_REGISTRY        HOST or HOST/PATH, for the image and the chart
#   KVORUM_REGISTRY_USER, KVORUM_REGISTRY_PASSWORD (secret)
#   KVORUM_NPM_REGISTRY    URL, for the client and CLI packages
#   KVORUM_NPM_TOKEN (secret)
name: Release

on:
  push:
    tags: ['v*']

permissions: {}

concurrency: release

jobs:
  test:
    permissions:
      contents: read
    uses: ./.github/workflows/stages.yml
    with: { options: --full }

  shards:
    permissions:
      contents: read
    uses: ./.github/workflows/stages.yml
    with: { options: --shards }

  release:
    needs: [test, shards]
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    environment: release
    permissions:
      contents: write # to create the GitHub release
      id-token: write # for keyless signing
      attestations: write
    env:
      REGISTRY: ${{ vars.KVORUM_REGISTRY }}
      REGISTRY_USER: ${{ vars.KVORUM_REGISTRY_USER }}
      REGISTRY_PASSWORD: ${{ secrets.KVORUM_REGISTRY_PASSWORD }}
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          registry-url: ${{ vars.KVORUM_NPM_REGISTRY }}
      - uses: docker/setup-buildx-action@v3
      - uses: sigstore/cosign-installer@v3

      - name: Check that the tag matches the version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - name: Log in
        run: |
          for program in 'docker login' 'helm registry login'; do
            $program "${REGISTRY%%/*}" --username "$REGISTRY_USER" --password-stdin <<< "$REGISTRY_PASSWORD"
          done
      - name: Build and publish
        run: npm run release -- --registry "$REGISTRY"
        env:
          NODE_AUTH_TOKEN: ${{ secrets.KVORUM_NPM_TOKEN }}

      - name: Sign
        run: xargs --max-args 1 cosign sign --yes < dist/release/published.txt
      - uses: actions/attest-build-provenance@v2
        with:
          subject-checksums: dist/release/SHA256SUMS
      - name: Create the GitHub release
        run: >
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "$GITHUB_REF_NAME"
          --notes-file dist/release/NOTES.md
          dist/release/*.tgz dist/release/*.tar.gz dist/release/*.cdx.json dist/release/SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
