# Runs suites of hack/suites, each in a job of its own: all of them every week, and CI's tiers for ci.yml.
# actionlint checks this file; it has not been run on GitHub.
name: Suites

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:
  workflow_call:
    inputs:
      tiers:
        description: A regular expression for the table's tiers.
        type: string
        required: true

permissions:
  contents: read

env:
  QUIET: "1"
  RERUN: "1"

jobs:
  table:
    runs-on: ubuntu-24.04
    outputs:
      suites: ${{ steps.read.outputs.suites }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: read
        shell: bash
        env:
          TIERS: ${{ inputs.tiers }}
        # GitHub's runners have no cgroups of version 1 and no PostgreSQL 15, and "tools" only fills one machine's caches.
        run: |
          hack/suites.sh rows "$TIERS" | grep -vE 'cgroup1|patroni|^tools ' |
            jq -Rnr '"suites=\([inputs | [splits(" +")] | {name: .[0], needs: .[3]}])"' >>"$GITHUB_OUTPUT"

  suite:
    name: ${{ matrix.suite.name }}
    needs: table
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.table.outputs.suites) }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # compat and the upgrade tests read earlier releases
          persist-credentials: false
      - uses: ./.github/actions/setup
      - if: contains(matrix.suite.needs, 'docker')
        run: go install "sigs.k8s.io/kind@$(sed -n 's/^KIND_VERSION=//p' hack/versions.env)"
      - if: contains(matrix.suite.needs, 'micromamba') || contains(matrix.suite.needs, 'mkdocs')
        uses: mamba-org/setup-micromamba@v2
      - if: contains(matrix.suite.needs, 'postgresql')
        run: sudo hack/debian.sh postgresql
      - if: contains(matrix.suite.needs, 'tinyproxy')
        run: sudo hack/debian.sh tinyproxy
      - if: contains(matrix.suite.needs, 'haproxy') || contains(matrix.suite.needs, 'nginx')
        run: sudo hack/debian.sh proxies
      - run: make test-all
        env:
          SUITES: ${{ matrix.suite.name }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: out-${{ matrix.suite.name }}
          path: |
            out
            !out/**/kubeconfig*
          if-no-files-found: ignore
          retention-days: 7
