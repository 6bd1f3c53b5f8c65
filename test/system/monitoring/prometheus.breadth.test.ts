// Tests the alert rules in deploy/ and the output of /metrics with promtool.
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { expect, it, type TestContext } from "vitest";
import { parse } from "yaml";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { joinCluster } from "../../../src/runtime/node/instance/join-cluster.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { requireProgram } from "../helpers/programs.ts";
import { startMachine, untilReady } from "../members/machine.ts";

const RULES = fileURLToPath(new URL("../../../deploy/prometheus-alerts.yaml", import.meta.url));
const ALERTS: { alert: string; expr: string }[] = parse(readFileSync(RULES, "utf8")).groups.flatMap(
  (group: { rules: unknown[] }) => group.rules,
);

/** The values of each series in promtool's notation, one every 15 s for 70 minutes. */
type Series = Readonly<Record<string, string>>;
const SCRAPES = 280;
const always = (value: number | string) => `${value}+0x${SCRAPES}`;
const rising = (step: number) => `0+${step}x${SCRAPES}`;
/** `minute` has four values. */
const repeating = (minute: string) => `${minute} `.repeat(SCRAPES / 4).trim();

const tolerance = (unit: string, more = "") =>
  `ringlet_cluster_failure_tolerance{of="availability",unit="${unit}"${more}}`;
const health = (status: string) => `ringlet_cluster_health{status="${status}"}`;
const home = (state: string) => `ringlet_bucket_state{role="home",state="${state}"}`;
const OOM = 'ringlet_error_replies_total{code="OOM"}';

/** An alert, a series, its values with and without the problem, and other series that the rule needs. */
const CASES: readonly [
  alert: string,
  series: string,
  bad: string,
  good: string,
  others?: Series,
][] = [
  ["NodeDown", 'up{job="ringlet"}', always(0), always(1)],
  ["MemberProcessFailing", "ringlet_local_member_up", always(0), always(1)],
  [
    "MemberProcessFailing",
    "ringlet_local_member_restarts_total",
    rising(1),
    always(5),
    { ringlet_local_member_up: repeating("0 1 0 1") },
  ],
  ["CertificateNeedsRenewal", "ringlet_certificate_needs_renewal", always(1), always(0)],
  ["WritesSlow", 'ringlet_slow_writes{cause="disk"}', repeating("1 1 0 0"), always(0)],
  ["MaxClientsReached", "ringlet_instance_clients_limit_reached", always(1), always(0)],
  ["DiskSlow", 'ringlet_bottleneck{resource="disk"}', always(1), repeating("1 0 0 0")],
  ["MaxClientsReached", "ringlet_clients_limit_reached", repeating("1 0 0 0"), always(0)],
  [
    "CertificateExpired",
    "ringlet_certificate_expiry_timestamp_seconds",
    always(60),
    always(86_400),
  ],
  [
    "HighLatency",
    'ringlet_command_duration_seconds_bucket{le="0.06"}',
    rising(90),
    rising(100),
    {
      'ringlet_command_duration_seconds_bucket{le="1.0"}': rising(100),
      'ringlet_command_duration_seconds_bucket{le="+Inf"}': rising(100),
    },
  ],
  ["SlowCommands", 'ringlet_commandlog_entries_total{type="slow"}', rising(30), rising(1)],
  ["MemoryNearLimit", "ringlet_memory_nearly_full", always(1), always(0)],
  [
    "MemoryNearLimit",
    "ringlet_evicted_keys_total",
    always(1),
    rising(1),
    {
      ringlet_memory_used_bytes: always(93),
      ringlet_memory_limit_bytes: always(100),
      ringlet_memory_nearly_full: always(0),
    },
  ],
  [
    "MemoryNearLimit",
    "ringlet_memory_limit_bytes",
    always(100),
    always(0),
    { ringlet_memory_used_bytes: always(93), ringlet_evicted_keys_total: always(0) },
  ],
  ["OutOfMemory", "ringlet_memory_full", always(1), always(0)],
  ["OutOfMemory", "ringlet_memory_full", repeating("1 1 1 0"), "0+0x250 1 0+0x30"],
  ["OutOfMemory", OOM, rising(100), always(100), { ringlet_memory_full: "0+0x260 1 0+0x20" }],
  ["DiskNearlyFull", "ringlet_disk_nearly_full", always(1), repeating("1 0 0 0")],
  ["DiskRewriteFailing", "ringlet_disk_rewrite_failing", always(1), always(0)],
  ["DiskRefusesWrites", "ringlet_disk_refusing", repeating("1 1 1 0"), always(0)],
  ["BucketUnhealthy", "ringlet_bucket_healthy", always(0), always(1)],
  [
    "HomeUnavailable",
    home("no-lease"),
    repeating("1 1 0 0"),
    always(0),
    { [home("refusing-writes")]: repeating("0 0 1 1") },
  ],
  ["ClientsRejected", "ringlet_clients_rejected_total", rising(1), always(5)],
  ["ClusterUnavailable", health("unavailable"), always(1), always(0)],
  [
    "ClusterDegraded",
    health("degraded"),
    repeating("1 1 1 0"),
    always(0),
    { [health("unavailable")]: repeating("0 0 0 1") },
  ],
  ["ClusterDegraded", health("degraded"), always(1), always(0)],
  ["QuorumLost", tolerance("members"), always(-1), always(0)],
  ["NoFailureTolerance", tolerance("machines"), always(0), always(1)],
  [
    "NoFailureTolerance",
    'ringlet_ring_members{state="up",local_member="0"}',
    always(4),
    always(2),
    {
      [tolerance("machines", ',local_member="0"')]: always(0),
      [tolerance("machines", ',local_member="1"')]: always(0),
      'ringlet_local_member_up{local_member="0"}': always(1),
      'ringlet_local_member_up{local_member="1"}': always(1),
    },
  ],
  ["HealthUnknown", health("unknown"), always(1), always(0)],
  [
    "NoOwner",
    'ringlet_instance_role{role="owner"}',
    always(0),
    always(1),
    { ringlet_instance_ready: "1+0x250 0+0x18 1+0x10" },
  ],
  ["InstanceNotReady", "ringlet_instance_ready", always(0), always(1)],
  ["MembersDown", 'ringlet_ring_members{state="down"}', always(1), always(0)],
  ["MemberFenced", "ringlet_ring_fenced", always(1), always(0)],
  [
    "RequestsFailing",
    "ringlet_ring_quorums_refused_total",
    rising(1),
    always(5),
    { ringlet_ring_requests_expired_total: always(0) },
  ],
  ["DatacenterLagging", "ringlet_ring_datacenter_lag_seconds", always(40), always(1)],
  [
    "DatacenterLinkTooSlow",
    "ringlet_ring_datacenter_link_too_slow",
    repeating("1 1 1 0"),
    repeating("1 0 0 0"),
  ],
  ["HintsDropped", "ringlet_ring_hints_dropped_total", rising(1), always(5)],
  ["TombstonesOverdue", "ringlet_repair_tombstones_overdue_seconds", rising(15), always(0)],
  ["ClockOffset", "ringlet_ring_peer_clock_offset_seconds", always(-4), always(1)],
  ["NoLeader", "ringlet_strict_has_leader", always(0), always(1)],
  ["VotersMissing", "ringlet_strict_voters_missing", always(1), always(0)],
  ["MemberLagging", "ringlet_strict_member_lag_seconds", always(20), always(1)],
  ["StrictTimeWrong", "ringlet_strict_time_offset_seconds", always(-10), always(1)],
  ["DataDiverged", "ringlet_strict_differences_total", "0+0x200 1+0x80", always(1)],
];

/** Returns "" if promtool succeeds, and otherwise its exit code and output. */
function complaints(context: TestContext, args: readonly string[], input = ""): string {
  const program = requireProgram(context, "promtool");
  const { status, stdout, stderr } = spawnSync(program, args, { input, encoding: "utf8" });
  return status === 0 ? "" : `${status}: ${stdout}${stderr}`;
}

/** Checks that only the given alert fires, once and at each evaluation of the 66th minute. */
function checkAlerts(
  context: TestContext,
  input: Series,
  alert?: string,
  interval = "15s",
): string {
  const test = {
    interval,
    input_series: Object.entries(input).map(([series, values]) => ({ series, values })),
    promql_expr_test: [0, 15, 30, 45].map((seconds) => ({
      expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
      eval_time: `65m${seconds}s`,
      exp_samples: alert ? [{ labels: `{alertname="Ringlet${alert}"}`, value: 1 }] : [],
    })),
  };
  const file = join(testDirectory(), "test.json");
  writeFileSync(
    file,
    JSON.stringify({ rule_files: [RULES], evaluation_interval: "15s", tests: [test] }),
  );
  return complaints(context, ["test", "rules", file]);
}

it("has valid rules, and a case for each", (context) => {
  expect(complaints(context, ["check", "rules", RULES])).toBe("");
  const alerts = ALERTS.map(({ alert }) => alert);
  expect(new Set(CASES.map(([alert]) => `Ringlet${alert}`))).toEqual(new Set(alerts));
});

it.for(CASES)("Ringlet%s depends on %s", ([alert, series, bad, good, others], context) => {
  expect(checkAlerts(context, { ...others, [series]: bad }, alert)).toBe("");
  expect(checkAlerts(context, { ...others, [series]: good })).toBe("");
});

/** The lasting problems of the rules that look at a range of samples. */
const STEADY = CASES.filter(
  ([alert, , bad, , others = {}]) =>
    ALERTS.some((rule) => rule.alert === `Ringlet${alert}` && rule.expr.includes("[")) &&
    [bad, ...Object.values(others)].every((values) => values.endsWith(`+0x${SCRAPES}`)),
);

it.for(STEADY)(
  "Ringlet%s fires for a lasting %s with scrapes every two minutes",
  ([alert, series, bad, , others], context) => {
    expect(checkAlerts(context, { ...others, [series]: bad }, alert, "2m")).toBe("");
  },
);

it("notices a missing alert, an unexpected alert and invalid metrics", (context) => {
  expect(checkAlerts(context, { [OOM]: always(0) }, "OutOfMemory")).toContain("got:");
  expect(checkAlerts(context, { [OOM]: rising(1) })).toContain("got:");
  expect(complaints(context, ["check", "metrics"], "# TYPE a info\n")).toContain("info");
});

/** Checks the metrics of a healthy server, and that they raise no alert if they stay as they are. */
async function expectQuiet(context: TestContext, url: string): Promise<void> {
  const text = await (await fetch(`${url}/metrics`, { headers: { accept: "text/plain" } })).text();
  expect(complaints(context, ["check", "metrics"], text)).toBe("");
  const samples = [...text.matchAll(/^(ringlet_.*) (\S+)$/gm)];
  expect(samples.length).toBeGreaterThan(50);
  const series = samples.map(([, name, value]) => [name, always(value!)]);
  expect(checkAlerts(context, Object.fromEntries(series))).toBe("");
}

it("accepts the metrics of a server with --members", async (context) => {
  const machine = await startMachine(["--members", "2", "--data", testDirectory()]);
  await untilReady(machine);
  const atRisk = async () =>
    (await (await fetch(`${machine.statsUrl}/metrics`)).text()).match(/status="at-risk"} 1/g);
  await expect.poll(atRisk).toHaveLength(2);
  await expectQuiet(context, machine.statsUrl!);
});

it("accepts the metrics of a home, an instance and a strict member", async (context) => {
  const statsListen = { host: "127.0.0.1", port: 0 };
  const bucket = pathToFileURL(testDirectory()).href;
  await using node = await createNode({ listen: false, bucket, logLevel: "error", statsListen });
  await using instance = await joinCluster({ data: testDirectory(), statsListen });
  const cluster = { tokens: "0", listen: statsListen };
  await using member = await createNode({
    data: false,
    listen: false,
    strict: "1",
    cluster,
    statsListen,
  });
  await member.ready();
  for (const { statsAddress } of [node, instance, member]) {
    const response = await fetch(`http://127.0.0.1:${statsAddress!.port}/metrics`, {
      headers: { accept: "text/plain" },
    });
    expect(response.status).toBe(200);
    expect(complaints(context, ["check", "metrics"], await response.text())).toBe("");
  }
});
