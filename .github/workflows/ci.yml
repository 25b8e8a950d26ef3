# The make targets of .ci/run and lint-workflows, in parallel jobs. actionlint checks this file; it has not been run on GitHub.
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

env:
  QUIET: "1"
  RERUN: "1"

jobs:
  make:
    name: make ${{ matrix.targets }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        targets:
          - lint lint-workflows verify
          - test RACE=1
          - e2e SHORT=1
          - siege faults-fast soak
          - compat
          - sim sim-mutants FAST=1
          - e2e-kind SHORT=1
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # lint, compat and the upgrade tests read earlier releases
          persist-credentials: false
      - uses: ./.github/actions/setup
      - name: Install kind
        if: startsWith(matrix.targets, 'e2e-kind')
        run: go install "sigs.k8s.io/kind@$(sed -n 's/^KIND_VERSION=//p' hack/versions.env)"
      - run: make --keep-going ${{ matrix.targets }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: out-${{ strategy.job-index }}
          path: |
            out
            !out/**/kubeconfig*
          if-no-files-found: ignore
          retention-days: 7
