# Runs the full level and a third of the shards, with new seeds. Each job prints the command that repeats it.
name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    uses: ./.github/workflows/stages.yml
    with: { options: --full }

  shards:
    uses: ./.github/workflows/stages.yml
    with: { options: --nightly }
