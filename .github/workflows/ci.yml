name: CI

on:
  push:
    branches: [main]
  pull_request:
  # Both of these run the parts of .ci/run --full.
  schedule:
    - cron: "17 3 * * 0"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # Lists the parts, and draws one seed for all parts of a full run.
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      flags: ${{ steps.plan.outputs.flags }}
      parts: ${{ steps.plan.outputs.parts }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: plan
        run: |
          flags=()
          case $GITHUB_EVENT_NAME in
            schedule | workflow_dispatch) flags=(--full --seed "$(shuf -i 0-999999999 -n 1)") ;;
          esac
          echo "flags=${flags[*]}" >> "$GITHUB_OUTPUT"
          echo "parts=$(.ci/run "${flags[@]}" --list | jq -Rnc '[inputs]')" >> "$GITHUB_OUTPUT"

  part:
    needs: plan
    name: ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.plan.outputs.parts) }}
    runs-on: ubuntu-24.04
    # .ci/run installs Debian's packages. Ubuntu offers Chromium only as a snap. The part "platforms"
    # has no container, because it needs a control group from the runner's systemd.
    container:
      image: ${{ matrix.part != 'platforms' && 'node:26-bookworm' || '' }}
      # Tests kill processes, which an init process must reap. Chromium needs shared memory. The
      # parts "whole", "planted" and "restricted" create namespaces.
      options: --init --shm-size 1g ${{ contains(fromJSON('["whole", "planted", "restricted"]'), matrix.part) && '--privileged' || '' }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests build the previous release from the history.
          fetch-depth: 0
          persist-credentials: false
      # The container's user does not own the checkout.
      - run: git config --global --add safe.directory "*"
      # Redis 8.8, Valkey, Kubernetes and Node.js for Windows come from conda-forge.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - if: matrix.part != 'platforms'
        run: .ci/run ${{ needs.plan.outputs.flags }} ${{ matrix.part }}
      - if: matrix.part == 'platforms'
        run: sudo --preserve-env env "PATH=$PATH" .ci/run ${{ needs.plan.outputs.flags }} platforms
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: reports-${{ matrix.part }}
          path: build/reports

  # One check for branch protection, whatever the parts are.
  ci:
    needs: part
    if: always()
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - run: test "${{ needs.part.result }}" = success

  platform:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-2025, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      # Installs, builds, and runs a node through `npm start`.
      - run: npm run smoke
      - run: npm test
