/**
 * Generates short runs that test membership changes: a small cluster, one or two changes, and one
 * fault during the change. Thousands of these runs take only minutes, and together they cover every
 * fault at every stage of a change.
 */
import type { SettingValues } from "../base/settings/setting-table.ts";
import type { ConsistencyLevel } from "../cluster/quorum/levels.ts";
import { type MemberChange, newMemberAt } from "./faults/changes.ts";
import type { Fault } from "./faults/fault.ts";
import { CALM_PATH } from "./network.ts";
import { type NodePlace, places } from "./places.ts";
import type { ClientPlan, RunPlan } from "./plan.ts";
import { Random } from "./random.ts";
import { type CommandKind, drawWorkload } from "./workload/commands.ts";

/** Minimum time for which clients send, in ms. They continue until the change has completed. */
const DURATION_MS = 1200;
/** Duration of an undisturbed change, in ms. Faults occur within this time. */
const CHANGE_MS = 1100;
/** Two operator requests within this interval count as simultaneous, in ms. */
const SAME_TIME_MS = 60;

/**
 * Settings that detect dead links quickly. Repair is off, so only the change itself copies data to
 * new replicas.
 */
const QUICK: Partial<SettingValues> = {
  pingIntervalMs: 200,
  linkTimeoutMs: 400,
  dialTimeoutMs: 300,
  handshakeTimeoutMs: 1000,
  reconnectMinMs: 10,
  reconnectMaxMs: 100,
  requestTimeoutMs: 1000,
  repairIntervalMs: 0,
};

const COMMANDS: readonly (readonly CommandKind[])[] = [
  ["set", "get"],
  ["set", "get", "delete"],
  ["set", "get", "getset", "setIfMissing", "delete", "exists"],
  ["set", "get", "mset", "mget", "unlinkSeveral"],
  ["hset", "hget", "hdel", "hgetall", "set", "get"],
];

/** Generates the short plan for a seed. */
export function drawShortPlan(seed: string): RunPlan {
  const random = new Random(seed).fork("short plan");
  const [first, ...others] = places({ east: 3 }) as [NodePlace, NodePlace, NodePlace];
  const mate = { ...first, host: "10.1.1.1", tokens: "2147483648" };
  const isShared = random.chance(0.6);
  const at = isShared ? [first, mate, ...others] : [first, ...others];
  const changes = drawChanges(random.fork("changes"), at, isShared);
  const disks = random.chance(0.4);
  const going = changes.flatMap(({ kind, place, instead }) =>
    kind === "leave" || kind === "remove" ? place.host : (instead?.host ?? []),
  );
  const hosts = at.map(({ host }) => host).filter((host) => !going.includes(host));
  const workload = drawWorkload(random.fork("workload"), random.pick(COMMANDS));
  return {
    places: at,
    cluster: { hash: "murmur" },
    disks,
    changes,
    durationMs: DURATION_MS,
    settings: {
      ...QUICK,
      copyPageBytes: random.pick([4096, 65_536]),
      ...(disks && { fsync: "always", rewriteMinBytes: 65_536, diskReserveBytes: 4096 }),
    },
    paths: { near: CALM_PATH, far: CALM_PATH, client: CALM_PATH },
    clients: drawClients(random.fork("clients"), hosts),
    // Use enough keys that most are written before the change and read after it.
    workload: { ...workload, registers: 60, hashes: 8, fields: 3, valueBytes: 300 },
    faults: drawFault(random.fork("fault"), at, changes),
    clocks: {},
    mayLoseMajority: false,
  };
}

/** Generates one or two changes. `isShared` is true if the first two members share a rack. */
export function drawChanges(
  random: Random,
  at: readonly NodePlace[],
  isShared: boolean,
): MemberChange[] {
  const [first, mate] = at as [NodePlace, NodePlace];
  const kinds = isShared
    ? (["join", "leave", "remove", "replace"] as const)
    : (["join", "replace"] as const);
  const atMs = random.between(100, 400);
  const draw = (net: number, when: number, among: readonly MemberChange["kind"][]) => {
    const kind = random.pick(among);
    if (kind === "join")
      return { atMs: when, kind, place: newMemberAt(random.pick(at), net) } as const;
    if (kind === "replace") {
      const instead = random.pick(at);
      return { atMs: when, kind, place: newMemberAt(instead, net), instead } as const;
    }
    const runsOn = kind === "remove" && random.chance(0.3);
    return { atMs: when, kind, place: random.pick([first, mate]), ...(runsOn && { runsOn }) };
  };
  const one = draw(2, atMs, kinds);
  // A second request may come at the same time, come later, or cancel the first change.
  const how = random.pick(["alone", "alone", "at once", "later", "cancel"] as const);
  if (how === "alone") return [one];
  if (how === "cancel") {
    const when = atMs + random.between(0, CHANGE_MS);
    return [one, { atMs: when, kind: "cancel", place: first }];
  }
  const when = atMs + random.between(0, how === "at once" ? SAME_TIME_MS : 2 * CHANGE_MS);
  return [one, draw(3, when, ["join"])];
}

/**
 * Generates one fault at a random point in the first change. It can affect an existing member or a
 * joining member.
 */
function drawFault(
  random: Random,
  at: readonly NodePlace[],
  changes: readonly MemberChange[],
): Fault[] {
  const atMs = changes[0]!.atMs + random.between(0, CHANGE_MS);
  const forMs = random.between(20, 900);
  const coming = changes.flatMap(({ kind, place }) =>
    kind === "join" || kind === "replace" ? place.host : [],
  );
  const hosts = [...at.map(({ host }) => host), ...coming];
  const node = random.chance(0.3) && coming.length > 0 ? random.pick(coming) : random.pick(hosts);
  const kind = random.pick(["crash", "crash", "pause", "partition", "blackout", "none"] as const);
  switch (kind) {
    case "crash": {
      const how = random.pick(["process", "power"] as const);
      return [{ kind, atMs, forMs, node, how, isExact: random.chance(0.5) }];
    }
    case "pause":
      return [{ kind, atMs, forMs, node }];
    case "partition": {
      const others = hosts.filter((host) => host !== node);
      const one = random.chance(0.5) ? others : [random.pick(others)];
      const blocked = one.flatMap((other) => [[node, other] as const, [other, node] as const]);
      const isOneWay = random.chance(0.3);
      const directions = isOneWay ? blocked.filter(([from]) => from === node) : blocked;
      return [{ kind, atMs, forMs, shape: "isolate", blocked: directions }];
    }
    // The injector skips crashes that would lose too many copies of the data.
    case "blackout":
      return hosts.map((host): Fault => {
        const when = atMs + random.between(0, 1);
        return { kind: "crash", atMs: when, forMs, node: host, how: "power", isExact: true };
      });
    case "none":
      return [];
  }
}

function drawClients(random: Random, hosts: readonly string[]): ClientPlan[] {
  const level = random.pick<ConsistencyLevel>([
    ...(["DC_QUORUM", "DC_QUORUM", "DC_QUORUM"] as const),
    ...(["DC_SAFE_QUORUM", "DC_EACH_SAFE_QUORUM"] as const),
  ]);
  return [0, 1, 2].map((i) => ({
    host: `10.8.0.${i + 1}`,
    targets: [hosts[i % hosts.length]!],
    levels: { read: level, write: level },
    thinkMs: 45,
    roamChance: 0,
    pipeline: random.pick([1, 3]),
    unanswered: random.pick([1, 4]),
  }));
}
