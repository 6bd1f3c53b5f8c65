// Causes and repairs the faults of a plan, and records them in the history.
import { setTimeout as sleep } from "node:timers/promises";
import { stallClients, vanishClients } from "./clients/misbehaving.ts";
import type { SlowCommand } from "./clients/slow-command.ts";
import type { Users } from "./clients/users.ts";
import type { Cluster } from "./cluster.ts";
import type { History, Interval } from "./history.ts";
import type { Member } from "./member.ts";
import type { Network } from "./network.ts";
import type { Plan, PlannedFault } from "./plan.ts";

/** Twice the default of --drain-timeout-ms. */
const STOP_TIMEOUT_MS = 20_000;
const START_TIMEOUT_MS = 30_000;
const START_POLL_MS = 10;
const [MIN_LINK_KBIT, MAX_LINK_KBIT] = [64, 400];
/** A link is saturated while its queue needs this long to drain. */
const SATURATED_MS = 1500;
const QUEUE_SAMPLE_MS = 500;
const [MIN_SYNC_MS, MAX_SYNC_MS] = [1000, 4000];
/** From this severity on, a hung disk also blocks writes, and with them the whole process. */
const BLOCKING_SEVERITY = 0.7;

export interface Stage {
  readonly plan: Plan;
  readonly cluster: Cluster;
  readonly history: History;
  /** The members in the order of the plan's roles. */
  readonly byRole: readonly Member[];
  readonly users: Users;
  readonly slowCommand: SlowCommand | undefined;
}

type Repair = () => unknown;

/** Resolves when the fault has been repaired. */
export async function causeFault(stage: Stage, planned: PlannedFault): Promise<void> {
  const { kind, afterMs } = planned;
  const member = stage.byRole[planned.role]!;
  const peers = planned.peers.map((role) => stage.byRole[role]!);
  await sleep(afterMs);
  if (kind === "restart" && !stage.plan.hasDisks) return restartAll(stage, planned);
  const timedBegin = async () => {
    const announced = performance.now();
    const repair = await begin(stage, planned, member, peers);
    return { announced, repair, began: performance.now() };
  };
  const holdsCalls = kind === "outage" || kind === "freeze";
  const { announced, began, repair } = await (holdsCalls
    ? stage.users.betweenCalls(timedBegin)
    : timedBegin());
  const costly = await last(stage, planned);
  stage.history.faults.push({
    kind,
    announced,
    began,
    ended: performance.now(),
    member: member.index,
    peers: peers.map(({ index }) => index),
    isolates: isolates(planned),
    costly,
  });
  await repair();
}

/**
 * Restarts all members in turn. A strict member is stopped as soon as the previous one answers at all,
 * and must then wait for it by itself. In a ring, the operator has to wait for readiness.
 */
async function restartAll(stage: Stage, { kind, role }: PlannedFault): Promise<void> {
  const { byRole, history, plan } = stage;
  const began = performance.now();
  for (const member of [...byRole.slice(role), ...byRole.slice(0, role)]) {
    await stop(stage, member);
    member.start();
    const path = plan.mode === "strict" ? "/healthz" : "/readyz";
    const deadline = performance.now() + START_TIMEOUT_MS;
    while ((await member.request(path, START_TIMEOUT_MS))?.status !== 200) {
      if (performance.now() > deadline) throw new Error(`member ${member.index + 1} did not start`);
      await sleep(START_POLL_MS);
    }
  }
  const times = { announced: began, began, ended: performance.now(), costly: [] };
  history.faults.push({ kind, ...times, member: byRole[role]!.index, peers: [], isolates: true });
}

async function stop({ history, plan }: Stage, member: Member): Promise<void> {
  // Another fault, such as a hung disk, may rightly keep the member from finishing.
  if ((await member.stop(STOP_TIMEOUT_MS)) || plan.faults.length > 1) return;
  const text = `did not exit within ${STOP_TIMEOUT_MS / 1000} s after SIGTERM`;
  history.members[member.index]!.incidents.push({ at: performance.now(), text });
}

async function begin(
  stage: Stage,
  planned: PlannedFault,
  member: Member,
  peers: readonly Member[],
): Promise<Repair> {
  const { network } = stage.cluster;
  const { host, volume, index } = member;
  const fromPeers = peers.map((peer) => ({ from: peer.host, to: host }));
  switch (planned.kind) {
    case "kill":
      await member.kill();
      return () => member.start();
    case "restart":
      await stop(stage, member);
      return () => member.start();
    case "freeze":
      member.signal("SIGSTOP");
      return () => member.signal("SIGCONT");
    case "outage":
      return network.drop([{ from: host }, { to: host }]);
    case "broken-link":
      return network.drop([...fromPeers, ...peers.map((peer) => ({ from: host, to: peer.host }))]);
    case "one-way-link":
      return network.drop(fromPeers);
    case "slow-link": {
      const others = peers.map((peer) => peer.index);
      return network.throttle(index, others, kbitPerSecond(planned));
    }
    case "slow-disk":
      return volume.delay(scaled(planned, MIN_SYNC_MS, MAX_SYNC_MS));
    case "hung-disk":
      return volume.delay(isolates(planned) ? "writes hang" : "syncs hang");
    case "full-disk":
      return volume.fill();
    case "slow-command":
      return () => {};
    case "stalled-clients":
      return stallClients(host);
    case "vanished-clients":
      return vanishClients(network, host);
  }
}

function isolates({ kind, severity }: PlannedFault): boolean {
  if (kind === "hung-disk") return severity >= BLOCKING_SEVERITY;
  return kind === "kill" || kind === "restart" || kind === "freeze" || kind === "outage";
}

const scaled = ({ severity }: PlannedFault, mild: number, severe: number): number =>
  Math.round(mild + severity * (severe - mild));

const kbitPerSecond = (planned: PlannedFault): number =>
  scaled(planned, MAX_LINK_KBIT, MIN_LINK_KBIT);

/** Waits for as long as a fault lasts. Resolves to the times in which it has cost redundancy. */
async function last(stage: Stage, planned: PlannedFault): Promise<Interval[]> {
  const { kind, durationMs } = planned;
  if (kind === "slow-link") return whileSaturated(stage.cluster.network, planned);
  const began = performance.now();
  await (kind === "slow-command" ? stage.slowCommand!.run() : sleep(durationMs));
  const isOfClients = ["slow-command", "stalled-clients", "vanished-clients"].includes(kind);
  // A ring acknowledges writes before it syncs them.
  const isHarmless = isOfClients || (kind === "slow-disk" && stage.plan.mode === "ring");
  return isHarmless ? [] : [{ began, ended: performance.now() }];
}

/** A slow link does harm only while writes saturate it, which they do not between two followers. */
async function whileSaturated(network: Network, planned: PlannedFault): Promise<Interval[]> {
  const saturatedBytes = (kbitPerSecond(planned) / 8) * SATURATED_MS;
  const deadline = performance.now() + planned.durationMs;
  const intervals: Interval[] = [];
  let began: number | undefined;
  for (; performance.now() < deadline; await sleep(QUEUE_SAMPLE_MS)) {
    const at = performance.now();
    if ((await network.longestQueue()) < saturatedBytes) {
      began = undefined;
      continue;
    }
    if (began !== undefined) intervals.pop();
    began ??= performance.now();
    intervals.push({ began, ended: at });
  }
  return intervals;
}
