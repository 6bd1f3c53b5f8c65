// Removes a running member, rack or datacenter that holds the only copy of acknowledged writes.
import { describe, expect, it } from "vitest";
import { FieldWriter } from "../../../../src/base/fields.ts";
import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import { REQUEST_KIND } from "../../../../src/cluster/ring-api.ts";
import { PEER_PORT, places, type SimNode } from "../../../../src/sim/cluster.ts";
import { CALM_PATH } from "../../../../src/sim/network.ts";
import { breadth } from "../../../breadth.ts";
import { QUORUM, SIX, SimulatedRing } from "../../ring/simulated-ring.ts";
import { begin, dismiss, outcomeOf, placeOf, ringOf } from "./changing-ring.ts";

const VALUE = "v".repeat(10_000);
/** A member defers its copies for the sum of these times, plus a second, after a link has opened. */
const RECONNECT = breadth({ reconnectMaxMs: 500, dialTimeoutMs: 1000 }, {});
/** The time after which the members no longer defer copies. */
const REUNITED_MS = breadth(3000, 10_000);
/** A number of writes that takes several seconds to cross the slow link. */
const BACKLOG = breadth(50, 100);
const HINTS = [
  ["writes without hints", { hintBytes: 0 }],
  ["hints that are waiting", {}],
  ["writes beyond the hint limit", { hintBytesPerMember: 65_536 }],
] as const;

/** Starts a ring in which the last two members (a datacenter) or the last member (a rack) leave. */
async function start(copy: "dc2" | "dc1/rack3", settings: Partial<SettingValues> = {}) {
  const ring = await SimulatedRing.start(places(copy === "dc2" ? { dc1: 3, dc2: 2 } : { dc1: 3 }), {
    ...(copy === "dc2" && QUORUM),
    maxLinkQueueBytes: 1024 * 1024,
    ...RECONNECT,
    ...settings,
  });
  const leaving = ring.nodes.slice(copy === "dc2" ? 3 : 2);
  const staying = ring.nodes.filter((node) => !leaving.includes(node));
  const { keeper } = ringOf(staying[0]!);
  /** The path of each connection from a leaving member to a staying member. */
  const link = { ...CALM_PATH, latencyMs: 20, windowBytes: 16_384 };
  const isIn = (nodes: SimNode[], host: string) => nodes.some((node) => node.host === host);
  ring.network.path = (from, to) =>
    (isIn(leaving, from) && isIn(staying, to)) || (isIn(staying, from) && isIn(leaving, to))
      ? link
      : CALM_PATH;
  const writer = await ring.connect(leaving[0]!);
  if (copy !== "dc2") await writer.run("RINGLET CONSISTENCY DC_ONE");
  const acknowledged: string[] = [];
  const write = async (count: number) => {
    for (let i = 0; i < count; i++) {
      const key = `key${acknowledged.length}`;
      if ((await writer.run(`SET ${key} ${VALUE}`)) === "OK") acknowledged.push(key);
    }
  };
  /** Writes during a cut, which also moves the connections to `link`. */
  const cut = async (writes: number) => {
    await ring.settle(1000);
    await ring.cutOff(...leaving);
    await write(writes);
    ring.partition("unblock", ...leaving);
    await ring.until(() => ring.cluster.isWhole);
  };
  /** Makes a leaving member exit as soon as it may, as `ringlet serve` does. */
  const exitWhenLeft = (node: SimNode) => {
    const { keeper } = ringOf(node);
    void new Promise<void>((resolve) => keeper.onLeave(resolve))
      .then(() => keeper.letGo())
      .then(() => ring.cluster.letGo(node));
  };
  const remove = async () => {
    for (const node of leaving) exitWhenLeft(node);
    await begin(ring, { adds: [], removes: leaving.map(placeOf), accepts: { copies: [copy] } });
  };
  const expectNoLoss = async () => {
    await ring.until(() => keeper.document.members.length === staying.length);
    await ring.settle(breadth(1000, 3000));
    const reader = await ring.connect(staying[0]!);
    await reader.run("RINGLET CONSISTENCY DC_QUORUM");
    expect(await reader.run(`EXISTS ${acknowledged.join(" ")}`)).toBe(acknowledged.length);
  };
  const waitsFor = (text: RegExp) => ring.until(() => text.test(keeper.underWay?.waitsFor ?? ""));
  return {
    ring,
    leaving,
    staying,
    keeper,
    link,
    writer,
    acknowledged,
    write,
    cut,
    exitWhenLeft,
    remove,
    expectNoLoss,
    waitsFor,
  };
}

describe.each(["dc2", "dc1/rack3"] as const)("the removal of %s", (copy) => {
  it.each(HINTS.slice(0, breadth(copy === "dc2" ? 1 : 0, 3)))(
    "waits for %s after a cut",
    async (_, settings) => {
      const { link, acknowledged, cut, remove, expectNoLoss } = await start(copy, settings);
      link.bandwidth = 100;
      await cut(BACKLOG);
      expect(acknowledged).toHaveLength(BACKLOG);
      await remove();
      await expectNoLoss();
    },
  );

  it.each(HINTS.slice(0, breadth(0, 2)))("waits for %s on a narrow link", async (_, settings) => {
    const { ring, link, acknowledged, write, cut, remove, expectNoLoss } = await start(
      copy,
      settings,
    );
    await cut(0);
    await ring.settle(5000);
    link.bandwidth = 400;
    await write(400);
    expect(acknowledged).toHaveLength(400);
    await remove();
    await expectNoLoss();
  });

  it("waits for the writes that the full staying members have refused", async () => {
    const { ring, staying, keeper, acknowledged, write, remove, expectNoLoss } = await start(copy);
    await ring.settle(REUNITED_MS);
    for (const { served } of staying) served!.node.settings.set("maxMemoryBytes", 1);
    await write(5);
    expect(acknowledged).toHaveLength(5);
    await remove();
    await ring.settle(8000);
    expect(keeper.underWay?.waitsFor).toMatch(/could not store.*maxmemory/);
    for (const { served } of staying) served!.node.settings.set("maxMemoryBytes", 0);
    await expectNoLoss();
  });

  /** Cuts off the leaving members while they deliver their writes. */
  async function startSilent() {
    const started = await start(copy);
    const { ring, leaving, keeper, link, cut, remove, waitsFor } = started;
    link.bandwidth = 50;
    await cut(50);
    await remove();
    await ring.until(() => keeper.document.change?.step === "copying");
    ring.partition("block", ...leaving);
    await waitsFor(/cannot reach.*ringlet member cancel/);
    await ring.settle(breadth(5000, 70_000));
    expect(keeper.document.change?.step).toBe("copying");
    return started;
  }

  it("waits for a link that fails, and acknowledges no write behind it", async () => {
    const { ring, leaving, link, writer, expectNoLoss } = await startSilent();
    for (const line of ["SET a 1", "MSET a 1 b 2", "INCR n", "RPUSH list a", "DEL key0"]) {
      expect(JSON.stringify(await writer.run(line))).toMatch(/LOADING|Quorum/);
    }
    link.bandwidth = 1000;
    ring.partition("unblock", ...leaving);
    await expectNoLoss();
  });

  it("continues without a silent member after the command that its status prints", async () => {
    const { ring, staying, keeper } = await startSilent();
    const operator = await ring.connect(staying[1]!);
    const status = String(await operator.run("RINGLET MEMBER STATUS"));
    const [, member, all] = /`ringlet member remove (\S+) (--lose-writes .+)`/.exec(status)!;
    const remove = `RINGLET MEMBER REMOVE ${member}`;
    expect(JSON.stringify(await operator.run(remove))).toContain("RING_BUSY");
    expect(await operator.run(`${remove} ${all!.replaceAll("--", "")}`)).toContain(
      "no longer waits",
    );
    await ring.until(() => keeper.document.members.length === staying.length);
  });

  it("keeps the writes that are acknowledged during the change", async () => {
    const { ring, keeper, link, write, cut, remove, expectNoLoss } = await start(copy);
    await cut(1);
    await ring.settle(REUNITED_MS / 2);
    link.bandwidth = 400;
    await remove();
    for (let i = 0; i < 20 && keeper.document.change?.step.match(/writing|copying/); i++) {
      await write(20);
      await ring.settle(10);
    }
    await expectNoLoss();
  });
});

describe("the removal of a rack", () => {
  it("completes if the rack fails after its report", async () => {
    const { ring, leaving, keeper, write, cut, remove, expectNoLoss } = await start("dc1/rack3");
    await cut(1);
    keeper.onChange(({ change }) => {
      if (change?.step === "reading") ring.partition("block", ...leaving);
    });
    await remove();
    await ring.until(() => keeper.document.change?.step === "reading");
    await write(2);
    await expectNoLoss();
  });

  it("does not start if the rack has become unreachable since the plan", async () => {
    const { ring, leaving, staying } = await start("dc1/rack3");
    const operator = await ring.connect(staying[0]!);
    await operator.run(`RINGLET MEMBER PLAN REMOVE ${placeOf(leaving[0]!)} LOSE-COPY dc1/rack3`);
    await ring.cutOff(...leaving);
    expect(JSON.stringify(await operator.run("RINGLET MEMBER COMMIT"))).toContain(
      "has become unreachable",
    );
  });
});

describe("the removal of a datacenter", () => {
  it("refuses its clients before the last cancellable step ends, if a member joins", async () => {
    const { ring, leaving, staying, keeper, writer, cut, waitsFor } = await start("dc2");
    await cut(1);
    keeper.onChange(({ change }) => {
      if (change?.step === "reading") ring.partition("block", ...leaving);
    });
    const place = { ...staying[0]!.place, host: "10.0.1.9" };
    const adds = [{ address: { host: place.host, port: PEER_PORT }, datacenter: "dc1" }];
    await begin(ring, { adds, removes: leaving.map(placeOf), accepts: { copies: ["dc2"] } });
    await ring.settle(1000);
    expect(await writer.run("SET early value")).toBe("OK");
    ring.cluster.join(place);
    await ring.until(() => keeper.document.change?.step === "reading");
    expect(ringOf(leaving[0]!).keeper.document.change?.step).toBe("copying");
    expect(JSON.stringify(await writer.run("SET late value"))).toContain("LOADING");

    await waitsFor(/--lose-writes \S+ --lose-writes/);
    const operator = await ring.connect(staying[0]!);
    const names = leaving.map(placeOf);
    await operator.run(`RINGLET MEMBER REMOVE ${names[0]} LOSE-WRITES ${names.join(" ")}`);
    await ring.until(() => keeper.document.change === undefined);
    expect(await operator.run("GET early")).toBe("value");
  });

  it("waits for a value that is being fetched", async () => {
    // With quicker reconnects, the value would arrive even if the change did not wait for it.
    const { ring, leaving, staying, link, writer, acknowledged, cut, remove, expectNoLoss } =
      await start("dc2", { repairIntervalMs: 0, reconnectMaxMs: 5000, dialTimeoutMs: 2000 });
    link.latencyMs = 100;
    await cut(0);
    await ring.settle(15_000);
    const noRecords = new FieldWriter().list([]).done();
    // The fetch takes 10 seconds and fails, so the value has to be copied.
    for (const node of leaving) {
      ringOf(node).onRequest(
        REQUEST_KIND.records,
        () => new Promise((resolve) => node.process!.after(10_000, () => resolve(noRecords))),
      );
    }
    await writer.run(`SET key ${VALUE} PX 1000`);
    await ring.settle(980);
    expect(await writer.run("EXPIRE key 600")).toBe(1);
    acknowledged.push("key");
    await ring.settle(30);
    // Reading the key frees its expired value.
    for (const node of staying) {
      const reader = await ring.connect(node);
      expect(await reader.run("RINGLET CONSISTENCY DC_ONE", "GET key")).toBe(null);
    }
    await remove();
    await expectNoLoss();
  });

  it("waits for a leaving member that restarts", async () => {
    const { ring, leaving, link, cut, remove, expectNoLoss, waitsFor, exitWhenLeft } =
      await start("dc2");
    link.bandwidth = 100;
    await cut(BACKLOG);
    await remove();
    await waitsFor(/to deliver its writes/);
    // The member loses its data and its hints, so the writes must come from its neighbour.
    leaving[0]!.crash("process");
    leaving[0]!.start();
    await ring.until(() => leaving[0]!.served !== undefined);
    exitWhenLeft(leaving[0]!);
    await expectNoLoss();
  });

  it("reports what it waits for, and can be cancelled or forced", async () => {
    const { ring, leaving, keeper, link, writer, cut, remove, waitsFor } = await start("dc2");
    link.bandwidth = 50;
    await cut(2 * BACKLOG);
    await remove();
    await waitsFor(/^it waits for 10\.0\.2\.\d:8101 to deliver its writes to 10\.0\.1\.\d:8101/);
    expect(JSON.stringify(await writer.run("SET key value"))).toContain("LOADING");
    await outcomeOf(ring, keeper.memberRequests.cancel());
    await ring.until(() => leaving.every((node) => !ringOf(node).keeper.document.change));
    expect(await writer.run("SET key value")).toBe("OK");

    const removes = leaving.map(({ host }) => `${host}:${PEER_PORT}`);
    for (const node of leaving) ring.cluster.letGo(node);
    await ring.settle(7000);
    await begin(ring, { adds: [], removes, accepts: { copies: ["dc2"], writes: removes } });
    await ring.until(() => keeper.document.members.length === 3);
  });
});

describe("a member that leaves its rack", () => {
  /** Starts the change while the leaving member has the only copy of writes at DC_ONE. */
  async function startLeaving(at: number, settings: Partial<SettingValues> = {}) {
    const ring = await SimulatedRing.start(SIX, {
      hintBytesPerSecond: 65_536,
      ...RECONNECT,
      ...settings,
    });
    const leaving = ring.nodes[at]!;
    await ring.settle(2000);
    await ring.cutOff(leaving);
    // The member closes an older connection once it has refused a write for the keys of others.
    const writer = await ring.connect(leaving);
    await writer.run("RINGLET CONSISTENCY DC_ONE");
    const keys: string[] = [];
    // About half of the keys belong to the member. Their hints exceed one batch of 256 KiB.
    const count = breadth(100, 200);
    for (let i = 0; i < count; i++) {
      if ((await writer.run(`SET key${i} ${VALUE}`)) === "OK") keys.push(`key${i}`);
    }
    expect(keys.length).toBeGreaterThan(count / 4);
    ring.partition("unblock", leaving);
    await ring.until(() => ring.cluster.isWhole);
    await begin(ring, { adds: [], removes: [placeOf(leaving)] });
    return { ring, leaving, keys };
  }

  it.each(breadth([1], [1, 3, 5]))(
    "hands over writes that only it holds (member %i)",
    async (at) => {
      const { ring, leaving, keys } = await startLeaving(at);
      await dismiss(ring, leaving);
      const reader = await ring.connect(ring.nodes[at - 1]!);
      expect(await reader.run("RINGLET CONSISTENCY DC_ONE", `EXISTS ${keys.join(" ")}`)).toBe(
        keys.length,
      );
    },
  );

  it("is awaited if its link fails before it has delivered those writes", async () => {
    const { ring, leaving, keys } = await startLeaving(5);
    ring.partition("block", leaving);
    await ring.settle(breadth(8000, 15_000));
    expect(ringOf(ring.nodes[0]!).keeper.underWay?.waitsFor).toContain("--lose-writes");
    ring.partition("unblock", leaving);
    await dismiss(ring, leaving);
    const reader = await ring.connect(ring.nodes[4]!);
    expect(await reader.run(`EXISTS ${keys.join(" ")}`)).toBe(keys.length);
  });

  it("is named in the status if no majority of its replicas is left", async () => {
    const ring = await SimulatedRing.start(SIX.slice(0, 4));
    const leaving = ring.nodes[3]!;
    const { keeper } = ringOf(ring.nodes[0]!);
    keeper.onChange(({ change }) => {
      if (change?.step === "copying") ring.partition("block", leaving);
    });
    await begin(ring, { adds: [], removes: [placeOf(leaving)] });
    await ring.settle(9000);
    expect(keeper.underWay?.waitsFor).toContain(`${leaving.host}:${PEER_PORT}, which is down`);
  });

  it("does not block the change if it fails while it is being copied", async () => {
    const { ring, leaving, keys } = await startLeaving(5, { moveBytesPerSecond: 65_536 });
    const { keeper } = ringOf(ring.nodes[4]!);
    await ring.until(() => keeper.copies.records > 0);
    expect(keeper.copies.isDone).toBe(false);
    ring.cluster.letGo(leaving);
    await ring.until(() => keeper.document.members.length === 5);
    const reader = await ring.connect(ring.nodes[4]!);
    expect(await reader.run(`EXISTS ${keys.join(" ")}`)).toBe(keys.length);
  });
});
