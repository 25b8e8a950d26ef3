# The suites of .ci/run, in parallel jobs. actionlint checks this file; it has not been run on GitHub.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  suites:
    uses: ./.github/workflows/suites.yml
    with:
      tiers: ci|idle
