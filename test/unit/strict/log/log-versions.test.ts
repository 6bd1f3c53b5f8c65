/** When the members of strict databases switch to a newer log version. */
import { expect, it } from "vitest";
import { LATEST_LOG_VERSION } from "../../../../src/base/log-version.ts";
import { commands } from "../../../../src/commands/commands.ts";
import { requireLogVersion } from "../../../../src/strict/log/command-version.ts";
import { decodeEntry, encodeVersion } from "../../../../src/strict/log/entry.ts";
import { Cluster, type Seat } from "../cluster-under-test.ts";

const versionsOf = ({ running }: Cluster) => running.map(({ machine }) => machine.logVersion);

function restart(seat: Seat, options: Seat["options"] = {}): void {
  if (seat.node.isUp) seat.node.crash();
  seat.options = options;
  seat.node.start();
}

it("a new cluster starts at the latest version", async () => {
  expect(new Set(versionsOf(await Cluster.start()))).toEqual(new Set([LATEST_LOG_VERSION]));
});

it("the switch waits for a member that is old or absent, also if it has no vote", async () => {
  const cluster = await Cluster.start({ nodes: 4, versions: [2, 2, 2, 1] });
  const last = cluster.seats[3]!;
  await cluster.advance(10_000);
  expect(versionsOf(cluster)).toEqual([1, 1, 1, 1]);
  last.node.crash();
  await cluster.advance(10_000);
  expect(versionsOf(cluster)).toEqual([1, 1, 1]);
  restart(last);
  await cluster.ready();
  expect(versionsOf(cluster)).toEqual([2, 2, 2, 2]);
});

it.each([0, 1, 2])("the switch waits while member %i postpones it", async (index) => {
  const cluster = await Cluster.start({ durable: true, versions: [1, 1, 1] });
  let isPostponed = true;
  for (const seat of cluster.seats) {
    restart(seat, { postpones: () => isPostponed && seat === cluster.seats[index] });
    await cluster.ready();
  }
  await cluster.advance(10_000);
  expect(versionsOf(cluster)).toEqual([1, 1, 1]);
  isPostponed = false;
  await cluster.advance(3000);
  expect(versionsOf(cluster)).toEqual(Array(3).fill(LATEST_LOG_VERSION));
});

it.each([true, false])(
  "the version is part of the snapshot when the log is compacted (disks: %s)",
  async (durable) => {
    const cluster = await Cluster.start({ durable, maxLogBytes: 1024 });
    for (let n = 0; n < 40; n++) await cluster.run(cluster.leader, "SET", "k", "v".repeat(200));
    await cluster.advance(1000);
    const seat = cluster.followers[0]!;
    restart(seat);
    await cluster.ready();
    expect(seat.member.takenStates).toBe(durable ? 0 : 1);
    expect(seat.machine.logVersion).toBe(LATEST_LOG_VERSION);
  },
);

it("a member that comes back as an older release is named, and its writes are refused", async () => {
  const cluster = await Cluster.start({ durable: true });
  const { leader } = cluster;
  const old = cluster.followers[0]!;
  restart(old, { maxLogVersion: 1 });
  await cluster.until(() => leader.logged.length !== 0);
  expect(leader.logged).toEqual([
    expect.stringMatching(
      `^${old.node.name} is refused .* supports log version 1, .* version ${LATEST_LOG_VERSION}`,
    ),
  ]);
  expect(await cluster.run(old, "SET", "k", "v")).toMatch(/^-/);
  expect(await cluster.run(leader, "GET", "k")).toBe("$-1");
});

it("a linked member that is too slow to answer is not taken for an older release", async () => {
  const cluster = await Cluster.start({ durable: true });
  const slow = cluster.followers[0]!;
  restart(slow);
  slow.node.process!.pause();
  await cluster.advance(8000);
  expect(cluster.leader.logged).toEqual([]);
});

it("a version that this release does not know is refused with the reason", () => {
  const entry = encodeVersion(1, { index: 0, digest: 0 }, LATEST_LOG_VERSION + 1);
  expect(() => decodeEntry(entry)).toThrow(/use log version \d+, .* upgrade this member/);
});

it("a command of a newer version is refused with the reason until the switch", () => {
  const row = { fullName: "new", facts: { ...commands[0]!, logVersion: 2 } };
  expect(() => requireLogVersion(row, 1)).toThrow(/^ERR 'new' needs log version 2, .* upgraded/);
  expect(() => requireLogVersion(row, 2)).not.toThrow();
});
