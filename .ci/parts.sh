# The parts of CI. .ci/run reads this file, and provides the functions step, suite, on_node, start and
# finish, and the variables `full` and `seed`. test/unit/ci-parts.test.ts checks that every test is
# covered.

# The parts run on the version of Node.js that the Docker image ships. The build and the part node20
# use the oldest supported version.
SUITE_NODE=26 OLDEST_NODE=20

# Each kind of part, with the number of parts that it is divided into. A part must take less than 30
# minutes on two slow cores.
if $full; then
  kinds=(quick:1 node20:1 unit:2 system:1 serial:1 long:1 simulated:2 simulator:2 breadth:4 moves:2
    whole:1 planted:1 stalls:2 valkey:1 firefox:1 restricted:1 wine:1 platforms:1)
else
  kinds=(quick:1 node20:1 unit:1 system:1 serial:1 long:1 whole:1 simulated:1 simulator:1)
fi

# Each function below runs part number `index` of `count`.

part_quick() {
  step lint npm run --silent lint
  step imports node tools/commit-imports.mjs "$PREVIOUS_RELEASE..HEAD"
  suite quick npm test --
}

# The tests of code whose behaviour depends on the version of Node.js.
version_files=(
  # TLS. credentials/resumed-sessions.test.ts starts each version by itself.
  test/system/credentials/tls.test.ts
  # The private handle of a socket
  test/system/clients/tcp-writes.test.ts
  # Sockets, HTTP and name lookups
  test/unit/runtime/node/net/
)

# The quick tests that depend most on Node.js itself. The compiler checks the code of the others
# against the oldest version, so only --full repeats them.
quick_files=(test/unit/{base,link}/ test/system/bucket/ test/system/clients/ioredis.test.ts)
# --members passes the handles of sockets between processes.
members_tests=(test/system/members/one-machine.test.ts -t 'on.one.port')
if $full; then
  version_files+=(test/system/credentials/certificates.test.ts test/system/http-api/web.test.ts
    test/system/library/fake-timers.test.ts)
  quick_files=() members_tests=("${members_tests[0]}")
fi

part_node20() {
  on_node $OLDEST_NODE suite quick npm test -- "${quick_files[@]}"
  on_node $OLDEST_NODE suite members "${vitest[@]}" "${members_tests[@]}"
  on_node $OLDEST_NODE start package suite package "${vitest[@]}" --project long-package
  on_node $OLDEST_NODE suite versions env -u NODE_EXTRA_CA_CERTS \
    "${vitest[@]}" --maxWorkers=2 "${version_files[@]}"
  finish package
}

# Unit tests only compute, so they run beside the serial tests, which mostly wait. The priority is
# low enough for the servers to get a core at once, and too high for a unit test to time out.
part_unit() {
  suite unit nice -n 5 "${vitest[@]}" --project unit \
    --shard="$index/$count" --maxWorkers="$(nproc)"
}

# System tests and long tests spend more than half of their time waiting.
two_files_per_core=--maxWorkers=$((2 * $(nproc)))

# These tests download nothing, and extra certificates slow down every start of Node.js.
part_system() {
  suite system env -u NODE_EXTRA_CA_CERTS "${vitest[@]}" --project system \
    --shard="$index/$count" "$two_files_per_core"
}

# The files that kill or pause processes (see vitest.config.ts).
part_serial() {
  suite serial "${vitest[@]}" --project system-serial --project long-serial --shard="$index/$count"
}

part_long() {
  suite long "${vitest[@]}" --project long --shard="$index/$count" "$two_files_per_core"
}

# The randomized test of the whole system. Before you add a fixed seed, see it pass ten times in a
# row beside other work. Together, the fixed seeds must take less than three minutes.
part_whole() {
  if $full; then
    # Strict: a frozen leader, a hung disk, and a broken link between followers.
    whole_system fixed.rounds --seed 702317757,715168179,715168178
    whole_system rounds --seed "$seed" --minutes 25
  else
    # Ring: an outage. test/system/one-url/faults.test.ts freezes a strict leader.
    whole_system rounds --seed 715168214
  fi
}

# Requires that the test of the whole system finds each of its planted bugs.
part_planted() { whole_system rounds --plant all; }

whole_system() {
  step "$1" env -u NODE_EXTRA_CA_CERTS timeout --foreground --kill-after=30s "$limit" \
    node tools/whole-system.mjs "${@:2}"
}

# These workers lower their own priority once they have started (test/long/lowest-priority.ts).
part_simulated() {
  limit=$idle_limit suite simulated "${vitest[@]}" --project '*-simulated' \
    --shard="$index/$count" --maxWorkers=2
}

part_simulator() {
  # A run that never settles takes many minutes, and shrinking would repeat it.
  local shrink=20 simulators=()
  if $full; then shrink=0; fi
  #        name      seeds in CI and in --full
  simulate rings     1  16   tools/sim.mjs --shrink $shrink
  simulate types     2  40   tools/sim.mjs --shrink $shrink --types
  simulate degraded  4  12   tools/sim.mjs --shrink 0 --degraded
  simulate groups    2  24   tools/histories.mjs
  simulate strict    6  120  tools/histories.mjs --strict
  simulate restarts  10 200  tools/histories.mjs --restarts
  simulate shards    14 120  tools/histories.mjs --shards
  simulate clocks    2  16   tools/histories.mjs --strict --clock-steps
  simulate operators 2  10   tools/histories.mjs --operators
  simulate autopilot 1  8    tools/histories.mjs --autopilot
  simulate bootstrap 15 300  tools/histories.mjs --bootstrap
  simulate bucket    12 300  tools/histories.mjs --bucket
  if $full && [ "$index" -eq 1 ]; then when_idle situations tools/sim.mjs --situations --shrink 0; fi
  # Only a whole round of seeds checks the situations of operators.
  if $full && [ "$index" -eq 2 ]; then when_idle actions tools/histories.mjs --operators --runs 36; fi
  finish "${simulators[@]}"
}

# Starts a simulator with this part's share of its seeds.
simulate() {
  local name=$1 runs=$2
  if $full; then runs=$3; fi
  local first=$((runs * (index - 1) / count)) end=$((runs * index / count))
  when_idle "$name" "${@:4}" --keep-going --seed $((${seed:-1} + first)) --runs $((end - first))
}

# Starts a Node.js program on the processor time that the tests leave unused.
when_idle() {
  simulators+=("$part-$1")
  # test/v8-flags.ts explains the flags.
  start "$part-$1" step "$1" nice -n 19 timeout --foreground --kill-after=30s "$idle_limit" \
    node --single-threaded-gc --no-turbo-inlining --no-flush-bytecode --min-semi-space-size=16 "${@:2}"
}

part_breadth() {
  suite breadth "${vitest[@]}" --project breadth --project breadth-serial --shard="$index/$count"
}

# Each file has clusters that keep a core busy.
part_moves() {
  suite moves "${vitest[@]}" --project breadth-moves --shard="$index/$count" --maxWorkers=2
}

# Pauses every server at random times (test/system/helpers/stalls.ts), so the small counts are enough.
part_stalls() {
  RINGLET_TEST_STALLS=true suite stalls env -u RINGLET_BREADTH -u NODE_EXTRA_CA_CERTS \
    "${vitest[@]}" --project 'system*' --shard="$index/$count"
}

# Valkey's folder has a redis-server too, so the proxy tests use Valkey as their backend.
part_valkey() {
  has_micromamba || return 0
  PATH="$PWD/build/valkey-9.1/bin:$PATH" suite valkey "${vitest[@]}" \
    test/system/proxy-mode/{backend.test,backend-failures,redis-ring.test,redis-ring.breadth,redis-ring-servers}
}

part_firefox() {
  RINGLET_BROWSER=firefox suite pages "${vitest[@]}" --maxWorkers=1 test/long/browser-
  RINGLET_BROWSER=firefox suite package "${vitest[@]}" test/long/package.test.ts -t "in a browser"
}

# These two parts test the platform, so the small counts are enough.
part_restricted() { suite restricted env -u RINGLET_BREADTH .ci/restricted; }

part_wine() { suite wine env -u RINGLET_BREADTH -u RINGLET_TEST_COSTS .ci/wine; }

# The deployment guide on systemd, Docker and Kubernetes, power cuts, and emulated ARM.
part_platforms() {
  has_micromamba || return 0
  limit=30m suite platforms .ci/platforms "${vitest[@]}" --project platforms
}

has_micromamba() {
  command -v micromamba > /dev/null && return
  echo "micromamba is not installed, so the part $part is skipped"
  return 1
}
