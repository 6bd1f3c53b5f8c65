# Checks the lock files against the published security advisories. This is separate from CI, whose
# result must depend only on the commit.
name: Audit

on:
  pull_request:
    paths: ["**/package-lock.json"]
  schedule:
    - cron: "43 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      # Development dependencies count too, because the build bundles some of them.
      - name: Audit the dependencies of Ringlet
        run: npm audit --package-lock-only
      - name: Audit the packages of tests and tools
        if: ${{ !cancelled() }}
        run: |
          status=0
          for lock in $(git ls-files '*/package-lock.json'); do
            echo "$lock"
            npm audit --package-lock-only --audit-level=high --prefix "$(dirname "$lock")" || status=1
          done
          exit $status
