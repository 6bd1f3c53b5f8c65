// Tests the output of `ringlet ring` and `ringlet status` for a ring.
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { PLAIN, paintOf } from "../../../src/cli/output/colours.ts";
import { ringText } from "../../../src/cli/status/ring.ts";
import { standaloneText } from "../../../src/cli/status/standalone.ts";
import { statusText } from "../../../src/cli/status/status.ts";
import { summaryText } from "../../../src/cli/status/summary.ts";
import type { MemberDescription, RingDescription } from "../../../src/cluster/report/view.ts";
import type { DescribedGroup } from "../../../src/group/status/described-group.ts";

const NOW = 1_700_000_000_000;

// Only a terminal gets wrapped lines.
beforeEach(() => {
  const { isTTY } = process.stdout;
  process.stdout.isTTY = true;
  return () => Object.assign(process.stdout, { isTTY });
});

function member(index: number, changes: Partial<MemberDescription> = {}): MemberDescription {
  return {
    index,
    datacenter: "dc1",
    rack: `r${index + 1}`,
    address: `10.0.0.${index + 1}:8101`,
    clientAddress: `10.0.0.${index + 1}:8102`,
    tokens: [String(index)],
    share: 1,
    state: "up",
    since: NOW - 5000,
    reason: null,
    epoch: "e",
    life: "active",
    health: "alive",
    healthSince: NOW - 5000,
    healthReason: "",
    phi: 0.123,
    rttMs: 0.4321,
    clockOffsetMs: 0.2,
    pendingRequests: 0,
    queuedBytes: 0,
    encrypted: true,
    hints: 0,
    hintBytes: 0,
    hintsSince: null,
    hintsFull: false,
    ...changes,
  };
}

const RING: RingDescription = {
  cluster: "c",
  digest: "d",
  hash: "murmur",
  hashTag: "",
  distribution: "vnode",
  coordinating: true,
  refusal: "",
  writeRefusal: "",
  fenced: false,
  withoutQuorum: 0,
  self: 0,
  members: [
    member(0, {
      rttMs: null,
      clockOffsetMs: null,
      pendingRequests: null,
      queuedBytes: null,
      health: null,
      healthSince: null,
      healthReason: null,
      phi: null,
      hints: null,
      hintBytes: null,
      hintsFull: null,
    }),
    member(1, { tokens: ["1", "2", "3"], share: 0.33333, rack: "r2", clockOffsetMs: -12.6 }),
    member(2, {
      rack: "r2",
      share: 0.66667,
      state: "down",
      since: NOW - 3_600_000,
      reason: "lost",
      rttMs: null,
      clockOffsetMs: null,
      pendingRequests: null,
      queuedBytes: null,
      health: "dead",
      healthReason: "2 members received no response from it for 4.2 s",
      phi: 350.21,
      hints: 1200,
      hintBytes: 90_000,
      hintsSince: NOW - 240_000,
    }),
  ],
  repairOff: "",
  ranges: [
    { members: [0, 1], share: 0.33333, equalAt: NOW - 12_000 },
    { members: [0, 2], share: 0.66667, equalAt: null },
  ],
};

describe("ringlet ring", () => {
  it("prints the tokens and share of each member", () => {
    expect(ringText(RING)).toBe(`c: 3 members in 2 racks, vnode, hash murmur

DATACENTER  RACK  MEMBER                TOKENS          SHARE    STATE
dc1         r1    10.0.0.1:8101 (this)  0               100.0 %  up
dc1         r2    10.0.0.2:8101         1,2 and 1 more  33.3 %   up
dc1         r2    10.0.0.3:8101         2               66.7 %   down
`);
  });

  it("prints the hash tag, and uses the singular for one member and one rack", () => {
    const alone = { ...RING, hashTag: "{}", members: [member(0)] };
    expect(ringText(alone)).toContain("c: 1 member in 1 rack, vnode, hash murmur, hash tag {}\n");
  });
});

describe("ringlet status", () => {
  it("prints the state of each member", () => {
    expect(
      statusText(RING, NOW),
    ).toBe(`Degraded: 1 of 3 members is down, but every key still has a quorum.

c, as seen by 10.0.0.1:8101: accepting requests

A member that is down catches up automatically when it is restarted.

MEMBER                RACK  DATACENTER  STATE  FOR     LIFE
10.0.0.1:8101 (this)  r1    dc1         up     5 s     active
10.0.0.2:8101         r2    dc1         up     5 s     active
10.0.0.3:8101         r2    dc1         down   60 min  active

10.0.0.3:8101: lost; 2 members received no response from it for 4.2 s; 1200
  writes queued for it on this node, the oldest for 4 min

MEMBER         CLIENT ADDRESS  SHARE
10.0.0.1:8101  10.0.0.1:8102   100.0 %
10.0.0.2:8101  10.0.0.2:8102   33.3 %
10.0.0.3:8101  10.0.0.3:8102   66.7 %

LINK TO        HEALTH  PHI  RTT      CLOCK   PENDING  QUEUED
10.0.0.2:8101  alive   0.1  0.43 ms  -13 ms  0        0
10.0.0.3:8101  dead    >99  -        -       -        -

LIFE: what the member last reported: joining, active, leaving or left.
PHI: how overdue the member's next message is. Below 1 is normal.

suspect, dead: the member is not responding. It is contacted last, and still
counts toward quorums.

The ranges of keys that this node holds:
RING SHARE  LAST IN SYNC  REPLICAS
33.3 %      12 s ago      10.0.0.1:8101 10.0.0.2:8101
66.7 %      not yet       10.0.0.1:8101 10.0.0.3:8101
`);
  });

  it("prints negotiated capabilities on request, once if all links have the same", () => {
    const [self, ...others] = RING.members as [never, ...MemberDescription[]];
    const agreed = { colour: "blue", note: `a\nb ${"x".repeat(60)}` };
    const text = (second: Readonly<Record<string, string>>) => {
      const capabilities = [agreed, second];
      const members = others.map((each, i) => ({ ...each, capabilities: capabilities[i]! }));
      const ring = { ...RING, members: [self, ...members] };
      expect(statusText(ring, NOW)).not.toContain("Negotiated");
      return statusText(ring, NOW, PLAIN, true).replace(/\n {2}/g, " ");
    };
    expect(text(agreed)).toContain(`\nNegotiated: colour=blue, note=a b ${"x".repeat(51)}…\n`);
    expect(text({ colour: "red" })).toContain("\nNegotiated with 10.0.0.3:8101: colour=red\n");
  });

  it("reports the share of keys without a quorum, and full hint queues", () => {
    const [self, up, down] = RING.members as [never, never, MemberDescription];
    const full = { ...down, hintsFull: true };
    const ring = { ...RING, members: [self, full, full], withoutQuorum: 0.66667 };
    const text = statusText(ring, NOW).replace(/\n */g, " ");
    expect(text).toContain("2 of 3 members are down, and 66.7 % of the keys have no quorum. ");
    expect(text).toContain("Commands on keys without a quorum fail, except at DC_ONE. ");
    expect(text).toContain(
      "1200 writes queued for it on this node, the oldest for 4 min; hint queue full (settings hint-bytes-per-member and hint-bytes): it will copy the rest when it returns",
    );
    const well = statusText({ ...RING, members: [self, up], ranges: [] }, NOW);
    expect(well).not.toMatch(/ down|queue full/);
  });

  it("says why replicas are not compared", () => {
    const text = statusText({ ...RING, repairOff: "the ring is a cache", ranges: [] }, NOW);
    expect(text).toMatch(/\n\nReplicas are not compared: the ring is a cache\.\n$/);
  });

  it("says why a node is not accepting requests", () => {
    const ring = { ...RING, coordinating: false, refusal: "LOADING it has reached 1 of 3" };
    expect(statusText(ring, NOW)).toContain(
      "not accepting requests: LOADING it has reached 1 of\n3\n",
    );
  });

  it("says why a node is not accepting writes", () => {
    const text = statusText({ ...RING, writeRefusal: "MISCONF the disk is full" }, NOW);
    expect(text).toContain("8101: not accepting writes: MISCONF the disk is full\n");
  });

  it("explains the fenced state if a member is fenced", () => {
    const ring = { ...RING, ranges: [], fenced: true, members: [member(0, { state: "fenced" })] };
    const text = statusText(ring, NOW);
    expect(text.replaceAll("\n", " ")).toContain(
      "from other replicas until it has copied its ranges",
    );
    expect(text).toContain("fenced: the member has lost its latest state.");
    expect(statusText(RING, NOW)).not.toContain("lacks");
  });

  it("does not wrap the sentences that it writes to a pipe", () => {
    const wrapped = statusText(RING, NOW);
    process.stdout.isTTY = false;
    const piped = statusText(RING, NOW);
    expect(piped.split("\n").some((line) => line.length > 80)).toBe(true);
    expect(piped.split(/\s+/)).toEqual(wrapped.split(/\s+/));
  });

  it("fits 80 columns even with long member names", () => {
    const host = (index: number) => `ringlet-${index}.ringlet.production.svc.cluster.local:8101`;
    const members = RING.members.map((member, index) => ({
      ...member,
      address: host(index),
      datacenter: "europe-west-1",
      rack: "availability-zone-b",
    }));
    const ring = { ...RING, members };
    for (const text of [statusText(ring, NOW), ringText(ring), statusText(RING, NOW)]) {
      expect(text.split("\n").filter((line) => line.length > 80)).toEqual([]);
    }
    expect(statusText(ring, NOW)).toContain(`
${host(2)}
  rack availability-zone-b, datacenter europe-west-1, state down, for 60 min,
  life active
`);
  });

  it("prints the same text with and without colours", () => {
    vi.stubEnv("NO_COLOR", "");
    onTestFinished(() => void vi.unstubAllEnvs());
    const paint = paintOf({ isTTY: true, hasColors: () => true });
    const coloured = statusText(RING, NOW, paint);
    expect(coloured).toContain("\u001b[31mdown\u001b[39m   60 min");
    // biome-ignore lint/suspicious/noControlCharactersInRegex: it is what begins a colour
    expect(coloured.replace(/\u001b\[\d+m/g, "")).toBe(statusText(RING, NOW));
  });

  it.each([
    [0, "0 s"],
    [-5, "0 s"],
    [119_999, "119 s"],
    [120_000, "2 min"],
    [7_199_999, "119 min"],
    [7_200_000, "2 h"],
    [172_800_000, "2 days"],
  ])("formats %i ms as %s", (age, text) => {
    const ring = { ...RING, ranges: [], members: [member(0, { since: NOW - age })] };
    expect(statusText(ring, NOW)).toContain(` up     ${text} `);
  });
});

describe("the summary of ringlet status", () => {
  const voter = (index: number, lacks = 0) => ({
    place: `p${index}`,
    address: member(index).address,
    role: "votes" as const,
    lacks,
    lagSeconds: lacks && 30,
  });
  const group: DescribedGroup = {
    ...{ group: 0, databases: "all", leader: "p0", self: "p0", term: 1, waits: "" },
    ...{ members: [voter(0), voter(1), voter(2)], voters: 3, votersPresent: 2, votersNeeded: 2 },
    ...{ committed: 9, applied: 9, logEntries: 3, logBytes: 134, snapshotAt: null, staleMs: 0 },
    ...{ copiedStates: 0, differences: 0, matchedSlices: 0, fullScanMs: null },
    logVersion: { current: 7, latest: 7, blockers: [] },
  };
  const strict = (third: Partial<MemberDescription>, changes: Partial<DescribedGroup> = {}) => ({
    ...RING,
    members: [member(0), member(1), member(2, third)],
    format: { current: 6, latest: 6, blockers: [], pending: "" },
    tolerance: {
      availability: { members: 0, machines: 0, limitedBy: "a reason" },
      data: { members: 1, machines: 1, limitedBy: "a reason" },
      faults: [],
    },
    strict: { ...group, ...changes },
  });
  const summary = (ring: RingDescription) => summaryText(ring, NOW, PLAIN);

  it("has the verdict and one table for a strict cluster with a member down", () => {
    expect(
      summary(strict({ state: "down", reason: "lost" })),
    ).toBe(`Degraded: 1 of 3 members is down, but the strict databases still have a leader.

Availability: cannot lose any member.
Data: can lose 1 member or 1 machine.

MEMBER                CLIENT ADDRESS  STATE  FOR  ROLE      LAG
10.0.0.1:8101 (this)  10.0.0.1:8102   up     5 s  leader    0
10.0.0.2:8101         10.0.0.2:8102   up     5 s  follower  0
10.0.0.3:8101         10.0.0.3:8102   down   5 s  -         -

10.0.0.3:8101: lost

A member that is down catches up automatically when it is restarted.

Add --verbose for the full report.
`);
  });

  it.each<[string, Partial<MemberDescription>, number, string, string]>([
    ["is down", { state: "down" }, 0, "down 5 s - -", "down - -"],
    ["is down and has missed entries", { state: "down" }, 12, "down 5 s - 12", "down 12 30 s"],
    ["does not respond", { health: "dead" }, 0, "dead - - -", "dead - -"],
    ["is suspected", { health: "suspect" }, 0, "suspect - follower 0", "follower 0 0 s"],
    ["is leaving", { life: "leaving" }, 0, "leaving - follower 0", "follower 0 0 s"],
  ])("agrees with the full report on a voter that %s", (_, third, lacks, inSummary, inReport) => {
    const ring = strict(third, { members: [voter(0), voter(1), voter(2, lacks)] });
    expect(summary(ring).replace(/ +/g, " ")).toContain(` 10.0.0.3:8102 ${inSummary}\n`);
    expect(statusText(ring, NOW).replace(/ +/g, " ")).toContain(`\n10.0.0.3:8102 ${inReport}\n`);
  });

  it("names no rack in an outage or a membership change of a strict cluster", () => {
    const waits = "start or reconnect p2 (10.0.0.3:8102)";
    const what = "10.0.0.9:8101 joins rack r4 of dc1, 10.0.0.3:8101 leaves rack r3 of dc1";
    const change = { id: "1", what, step: "copying", since: NOW, copiedRecords: 0 } as const;
    const ring = { ...strict({ state: "down" }, { leader: null, waits }), change };
    for (const text of [summary(ring), statusText(ring, NOW)]) {
      expect(text.replace(/\s+/g, " ")).toContain("Start or reconnect 10.0.0.3:8102.");
      expect(text).toContain("10.0.0.9:8101 joins the cluster");
      expect(text).not.toMatch(/\b(ring|racks?|share|ranges?)\b/i);
    }
  });

  it("shows the shares of a ring, and the lag to other datacenters", () => {
    const members = [member(0), member(1, { datacenter: "west", share: 0.5 })];
    const datacenters = [{ datacenter: "west", state: "live", lagSeconds: 0.12 }] as const;
    expect(summary({ ...RING, members, datacenters })).toContain(`
MEMBER                CLIENT ADDRESS  DATACENTER  RACK  STATE  FOR  SHARE
10.0.0.1:8101 (this)  10.0.0.1:8102   dc1         r1    up     5 s  100.0 %
10.0.0.2:8101         10.0.0.2:8102   west        r2    up     5 s  50.0 %

Replication with west: live, lag 0.12 s.
`);
  });

  it("shows each member's shard and role", () => {
    const members = [0, 1, 2, 3].map((index) => member(index));
    const [first, second, third, spare] = members.map(({ address }) => address);
    const shard = (...members: string[]) => ({
      ...{ slots: "0-1", keys: 0, bytes: 0 },
      ...{ members, leader: members[0]! },
    });
    const all = [shard(first!), shard(second!, third!)];
    const shards = { databases: "all", all, spare: [spare!] };
    expect(summary({ ...strict({}, { members: [voter(0)] }), members, shards })).toContain(`
MEMBER                CLIENT ADDRESS  STATE  FOR  SHARD  ROLE      LAG
10.0.0.1:8101 (this)  10.0.0.1:8102   up     5 s  0      leader    0
10.0.0.2:8101         10.0.0.2:8102   up     5 s  1      leader    -
10.0.0.3:8101         10.0.0.3:8102   up     5 s  1      follower  -
10.0.0.4:8101         10.0.0.4:8102   up     5 s  spare  -         -
`);
  });

  it("shows the owners and standbys of the autopilot", () => {
    const autopilot = { standbys: ["10.0.0.9:8101"], machines: { 0: "a\nb" } };
    const members = [member(0), member(1, { state: "down", handover: "starting" })];
    expect(summary({ ...RING, members, autopilot })).toContain(`
OWNER                 MACHINE  STATE     FOR
10.0.0.1:8101 (this)  a b      up        5 s
10.0.0.2:8101         -        starting  -

1 standby can replace an owner: 10.0.0.9:8101.
`);
  });

  it("omits columns to keep one line for each member with a long name", () => {
    const address = "ringlet-0.ringlet.production.svc.cluster.local:8101";
    expect(
      summary({ ...RING, members: [member(0, { address, clientAddress: address })] }),
    ).toContain(`\n${address} (this)  up\n`);
  });

  const tombstones = { keys: 5, elements: 0, overdueMs: 0, waitingFor: [] };
  const blockers = [{ place: "p2", reason: "older" }] as const;
  it.each<[string, Partial<RingDescription>]>([
    ["not accepting writes: the disk is full", { writeRefusal: "the disk is full" }],
    ["The strict log is missing.", { strictPending: "the strict log is missing" }],
    ["Its disk is full.", { strict: { ...group, leader: null, waits: "its disk is full" } }],
    [
      "version 8 waits for 10.0.0.3:8102: older",
      { strict: { ...group, logVersion: { current: 7, latest: 8, blockers } } },
    ],
    ["format 6. Upgrade.", { format: { current: 5, latest: 6, blockers: [], pending: "Upgrade" } }],
    ["Tombstones of deleted keys: 5.", { tombstones: { ...tombstones, waitingFor: [2] } }],
  ])("keeps the warning: %s", (warning, changes) => {
    expect(summary({ ...RING, tombstones })).not.toContain(warning);
    expect(summary({ ...RING, ...changes }).replace(/\s+/g, " ")).toContain(warning);
  });
});

describe("status of backends that refuse commands", () => {
  const refuses = "OOM command not allowed";
  const text = (members: readonly MemberDescription[]) =>
    statusText({ ...RING, members }, NOW).replaceAll(/\s+/g, " ");

  it("names the member and the reason, and says that other backends serve clients", () => {
    const reason = `its backend refuses commands: ${refuses}`;
    const said = text([member(0), member(1, { refuses, reason }), member(2)]);
    expect(said).toContain(
      "1 of 3 backends is refusing commands. Clients are served by the other backends",
    );
    expect(said).toContain(`10.0.0.2:8101: ${reason}`);
  });

  it("says that clients receive errors if all backends refuse commands", () => {
    const members = [0, 1, 2].map((index) => member(index, { refuses }));
    expect(text(members)).toContain(
      "3 of 3 backends are refusing commands. Clients receive the errors of the backends.",
    );
  });
});

describe("the first sentence of ringlet status", () => {
  const members = (...changes: Partial<MemberDescription>[]) => ({
    members: [0, 1, 2].map((index) => member(index, changes[index])),
  });
  const down = { state: "down" } as const;
  const voter = (index: number, changes: object = {}) => ({
    place: `dc1/r${index}/0`,
    address: `10.0.0.${index}:8101`,
    role: "votes" as const,
    lacks: 0,
    lagSeconds: 0,
    ...changes,
  });
  const strict = (changes: Partial<DescribedGroup> = {}) => ({
    strict: {
      ...{ group: 0, databases: "all", leader: "dc1/r2/0", self: "dc1/r1/0", term: 1, waits: "" },
      ...{ members: [voter(1), voter(2), voter(3)], voters: 3, votersPresent: 3, votersNeeded: 2 },
      ...{ committed: 9, applied: 9, logEntries: 9, logBytes: 90, snapshotAt: null, staleMs: 0 },
      ...{ copiedStates: 0, differences: 0, matchedSlices: 0, fullScanMs: null },
      ...changes,
    },
  });
  const third = (changes: object) => strict({ members: [voter(1), voter(2), voter(3, changes)] });
  const copying = "Catching up: all 3 members are up, and 10.0.0.3:8102 is copying data.";
  const tolerating = (count: number) => {
    const one = { members: count, machines: count, limitedBy: "each key has only one copy" };
    return { tolerance: { availability: one, data: one, faults: [] } };
  };

  it.each<[string, Partial<RingDescription>]>([
    ["Healthy: all 3 members of the ring are up.", {}],
    [
      "At risk: the only member is up, but each key has only one copy.",
      { members: [member(0)], ...tolerating(0) },
    ],
    [
      "Unknown: all 3 members are up, but this member runs an older release.",
      { tolerance: undefined },
    ],
    [
      "Healthy: all 3 members of the strict cluster are up, and the leader is 10.0.0.2:8102.",
      strict(),
    ],
    [
      "Healthy: all 3 members of the ring are up, and 10.0.0.2:8102 leads the strict databases.",
      strict({ databases: "1" }),
    ],
    [copying, members({}, {}, { state: "fenced" })],
    [copying, third({ role: "returns" })],
    [copying, third({ lacks: 500, lagSeconds: 30 })],
    ["Degraded: 1 of 3 members is not responding.", members({}, { health: "suspect" })],
    [
      "Degraded: 1 of 3 members is slow, but every key still has a quorum.",
      members({}, { slow: true }),
    ],
    ["Degraded: this member is not accepting writes.", { writeRefusal: "MISCONF" }],
    ["Degraded: 1 of 3 backends is refusing commands.", members({ refuses: "OOM" })],
    [
      "Degraded: 1 of 3 members is down, but the strict databases still have a leader.",
      { ...members({}, {}, down), ...strict({ votersPresent: 2 }), withoutQuorum: 0.5 },
    ],
    [
      "Unavailable: 2 of 3 members are down, and no key has a quorum.",
      { ...members({}, down, down), withoutQuorum: 1 },
    ],
    [
      "Unavailable: 2 of 3 members are down, and the strict databases have no quorum.",
      {
        ...members({}, down, down),
        ...strict({ leader: null, votersPresent: 1 }),
        withoutQuorum: 1,
      },
    ],
    [
      "Unavailable: this node has left the strict databases.",
      strict({
        leader: null,
        votersPresent: 0,
        hasLeft: true,
        waits: "this node has left the strict databases",
      }),
    ],
    ["Unavailable: the strict databases have no leader.", strict({ leader: null })],
    [
      "Unavailable: the strict databases have not started yet.",
      { strictPending: "it is starting" },
    ],
    ["Unavailable: this member is not accepting requests.", { coordinating: false }],
    ["Unavailable: an operator has put this member on standby.", { servingState: "standby" }],
  ])("%s", (sentence, changes) => {
    const [first] = statusText({ ...RING, ...members(), ...tolerating(1), ...changes }, NOW).split(
      "\n\n",
    );
    expect(first!.replaceAll("\n", " ")).toBe(sentence);
  });
});

it.each([
  [{}, "Healthy: the standalone node at a:1 is up."],
  [{ used_memory: "998" }, "Degraded: the standalone node at a:1 is at its --maxmemory limit"],
  [{ used_memory: "998", maxmemory_policy: "allkeys-lru" }, "Healthy: "],
  [{ aof_last_write_status: "err" }, "Degraded: the standalone node at a:1 rejects writes"],
  [{ server_error: "refused" }, "Unavailable: the standalone node at a:1 cannot use its backend"],
])("reports a standalone node with %j", (changes, start) => {
  const fields = {
    maxmemory: "1000",
    used_memory: "5",
    maxmemory_policy: "noeviction",
    ...changes,
  };
  const text = standaloneText({ at: "a:1", info: new Map(Object.entries(fields)), whyNoRing: "" });
  expect(text.slice(0, start.length)).toBe(start);
});
