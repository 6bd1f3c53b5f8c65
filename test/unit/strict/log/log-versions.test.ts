/** When the members of strict databases switch to a newer log version. */
import { describe, expect, it } from "vitest";
import { FieldWriter } from "../../../../src/base/fields.ts";
import { BASELINE_LOG_VERSION, LATEST_LOG_VERSION } from "../../../../src/base/log-version.ts";
import { commands } from "../../../../src/commands/commands.ts";
import { writePosition } from "../../../../src/group/links/message-fields.ts";
import { decodePacket } from "../../../../src/group/links/packets.ts";
import { requireLogVersion } from "../../../../src/strict/log/command-version.ts";
import { decodeEntry, encodeVersion } from "../../../../src/strict/log/entry.ts";
import { LogVersions } from "../../../../src/strict/log/log-versions.ts";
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

it("a stored log of version 1 switches although members postpone, or are down", async () => {
  const cluster = await Cluster.start({ durable: true, versions: [1, 1, 1] });
  await cluster.run(cluster.leader, "SET", "k", "v");
  for (const seat of cluster.seats) seat.node.crash();
  for (const seat of cluster.seats.slice(1)) restart(seat, { postpones: () => true });
  await cluster.advance(3000);
  expect(versionsOf(cluster)).toEqual(Array(2).fill(LATEST_LOG_VERSION));
  expect(await cluster.run(cluster.leader, "GET", "k")).toContain("v");
});

describe("a version above the baseline", () => {
  const NEXT = BASELINE_LOG_VERSION + 1;

  function start(postpones = false) {
    let receive = (_from: string, _packet: Uint8Array) => {};
    const versions = new LogVersions({
      maxLogVersion: NEXT,
      postpones: () => postpones,
      who: () => ({ members: ["self", "other"] }),
      links: {
        self: "self",
        up: [],
        onLink() {},
        onPacket: (_: string, listener: typeof receive) => (receive = listener),
      },
    } as unknown as ConstructorParameters<typeof LogVersions>[0]);
    versions.start();
    const announce = (version: number, isPostponed: boolean) =>
      receive("other", new FieldWriter().u32(version).u8(0).u8(Number(isPostponed)).done());
    return { versions, announce };
  }

  it("waits for a member that is absent, older or postponing", () => {
    const { versions, announce } = start();
    expect(versions.common).toBe(BASELINE_LOG_VERSION);
    announce(BASELINE_LOG_VERSION, false);
    expect(versions.common).toBe(BASELINE_LOG_VERSION);
    announce(NEXT, true);
    expect(versions.common).toBe(BASELINE_LOG_VERSION);
    announce(NEXT, false);
    expect(versions.common).toBe(NEXT);
  });

  it("waits while this member postpones", () => {
    const { versions, announce } = start(true);
    announce(NEXT, false);
    expect(versions.common).toBe(BASELINE_LOG_VERSION);
  });
});

it("the script writes that a leader of release 0.9.0 sends in version 1 are ignored", () => {
  const packet = writePosition(new FieldWriter().u8(10), { index: 7, term: 2 });
  const writes = packet.u32(1).u8(1).text("*1\r\n$4\r\nPING\r\n").done();
  expect(decodePacket(writes)).toEqual({ type: "written" });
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
