// The life cycle of instances on the simulated network, and what they report when they cannot go on.
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { LocalMember } from "../../../src/autopilot/local-member.ts";
import { autopilotNote } from "../../../src/cli/status/notes.ts";
import type { Ring } from "../../../src/ring/ring.ts";
import { SimDisk } from "../../../src/sim/disk.ts";
import { MemoryPersistence } from "../../../src/store/memory-persistence.ts";
import { breadth } from "../../breadth.ts";
import { SETTINGS } from "../../sim/autopilot/deployment.ts";
import { GRACE_MS, rollOut, untilExited } from "../../sim/autopilot/episodes.ts";
import type { InstanceOptions, SimInstance } from "../../sim/autopilot/instance.ts";
import { TestDeployment } from "./deployment.ts";

let deployment: TestDeployment;

beforeEach(() => {
  deployment = new TestDeployment("life cycle");
});

afterEach(() => {
  deployment.end();
  expect(deployment.world.failures).toEqual([]);
});

const advance = (ms: number) => deployment.world.advance(ms);

async function until(condition: () => boolean, limitMs = 20_000): Promise<void> {
  const isMet = await deployment.until(condition, limitMs);
  expect(isMet, JSON.stringify(deployment.instances.map(({ pilot }) => pilot.state))).toBe(true);
}

const settled = (limitMs?: number) => until(() => deployment.isSettled, limitMs);

/** Starts a cluster with one key in the ring database and one in the strict database. */
async function cluster(count: number, options?: Partial<InstanceOptions>): Promise<SimInstance[]> {
  deployment.startMany(count, options);
  await settled();
  for (const database of [0, 1]) {
    const replies = await deployment.ask(deployment.owners[0]!, database, [
      ["SET", "key", "value"],
    ]);
    expect(replies).toEqual(["OK"]);
  }
  return deployment.owners;
}

async function expectData(): Promise<void> {
  await settled();
  for (const instance of deployment.instances) {
    for (const database of [0, 1]) {
      expect(await deployment.ask(instance, database, [["GET", "key"]])).toEqual(["value"]);
    }
  }
}

const warningsOf = ({ process }: SimInstance): string[] =>
  deployment.log.flatMap(({ node, level, message }) =>
    node === process.name && level === "warn" ? message : [],
  );

async function expectWait(instance: SimInstance, code: string, words: RegExp): Promise<void> {
  await until(() => instance.pilot.state.code === code);
  await advance(4000);
  expect(instance.pilot.state).toMatchObject({ isReady: false, code });
  expect((await instance.pilot.health()).status).toBe("unknown");
  expect(instance.ring).toBeUndefined();
  expect(instance.pilot.owners).toEqual([]);
  expect(warningsOf(instance)).toEqual([expect.stringMatching(words)]);
}

describe("copied data directories", () => {
  async function copyOf({ options: { volume }, host }: SimInstance) {
    const disk = new SimDisk(deployment.world.random.fork(`copy of ${host}`));
    disk.restore(volume!.disk.files());
    const records = new MemoryPersistence();
    const entries = await volume!.records.scan(Uint8Array.of(0), Uint8Array.of(0xff));
    await records.write(entries.map((entry) => ({ kind: "put", ...entry })));
    return { disk, records };
  }

  const discovering = (hosts: readonly string[]) => async () =>
    hosts.map((host) => ({ host, port: 8101 }));

  it("form a separate cluster if discovery returns only the copies, also after a restart", async () => {
    deployment.hasVolumes = true;
    const owners = await cluster(3, {
      discover: discovering(["10.0.0.1", "10.0.0.2", "10.0.0.3"]),
    });
    const volumes = await Promise.all(owners.map(copyOf));
    const hosts = ["10.1.0.1", "10.1.0.2", "10.1.0.3"];
    const discover = discovering(hosts);
    for (const count of [2, 3]) {
      const copies = hosts
        .slice(0, count)
        .map((host, i) => deployment.start({ host, volume: volumes[i], discover }));
      await until(() => copies.every(({ pilot }) => pilot.owner && pilot.state.isReady));
      for (const database of [0, 1]) {
        const replies = await deployment.ask(copies[0]!, database, [["GETSET", "key", "changed"]]);
        expect(replies).toEqual([count === 2 ? "value" : "changed"]);
      }
      await advance(4000);
      for (const copy of copies) copy.crash("process");
    }
    expect(owners.map(({ ring }) => ring!.linkCounters.refusals.NOT_ADMITTED ?? 0)).toEqual([
      0, 0, 0,
    ]);
    await expectData();
  });

  it("are set aside if discovery finds their owner", async () => {
    deployment.hasVolumes = true;
    const owners = await cluster(3);
    const copy = deployment.start({ volume: await copyOf(owners[0]!) });
    await expectData();
    expect(deployment.owners).toEqual(owners);
    expect(warningsOf(copy).join()).toContain(
      `${copy.host}:8101 is a copy of the owner that runs at ${owners[0]!.host}:8101`,
    );
  });
});

describe("an idle cluster", () => {
  it("runs about one tick per second on each owner, and notices a crash at once", async () => {
    const [crashed, ...others] = await cluster(4);
    await advance(3000);
    const ticks = vi.spyOn(LocalMember.prototype, "tick");
    onTestFinished(() => ticks.mockRestore());
    const views = vi.spyOn(LocalMember.prototype, "view", "get");
    onTestFinished(() => views.mockRestore());
    await advance(10_000);
    expect(views.mock.calls.length).toBeLessThan(3 * 70);
    expect(ticks.mock.calls.length).toBeGreaterThanOrEqual(3 * 9);
    expect(ticks.mock.calls.length).toBeLessThan(3 * 15);
    crashed!.crash("process");
    await advance(250);
    for (const { pilot } of others) expect(pilot.owners).toHaveLength(1);
    await expectData();
  });
});

describe("an instance without a cluster", () => {
  const fail = () => Promise.reject(new Error("app.internal does not resolve"));
  const nobody = async () => [{ host: "10.9.9.9", port: 1 }];

  it.each<[string, Partial<InstanceOptions>, RegExp]>([
    ["TOO_FEW_INSTANCES", { bootstrap: { expect: 3 } }, /needs 3 instances .* and 1 is running/],
    ["NO_CLUSTER", { bootstrap: false }, /bootstrap is false/],
    ["DISCOVERY_FAILED", { discover: fail }, /app.internal does not resolve/],
    ["DISCOVERY_FAILED", { discover: () => new Promise(() => {}) }, /no answer within 10 s/],
    ["UNREACHABLE", { bootstrap: { expect: 1 }, discover: nobody }, /No answer from 10.9.9.9:1/],
    ["CLAIM_REFUSED", { bootstrap: { claim: () => false } }, /delete the stored claim/],
    ["CLAIM_FAILED", { bootstrap: { claim: fail } }, /bootstrap.claim failed/],
    ["CLAIM_FAILED", { bootstrap: { claim: () => ({}) as never } }, /must return true or false/],
  ])("waits with %s, and warns once", (code, options, words) =>
    expectWait(deployment.start(options), code, words),
  );

  it("creates the cluster after the reply to a successful claim was lost", async () => {
    let calls = 0;
    const claim = (origin: string) => deployment.claim(origin) && (calls++ > 0 || fail());
    await cluster(1, { bootstrap: { claim } });
    expect([...deployment.origins]).toEqual([deployment.claimed]);
  });

  it("keeps its pledge while the proposer is out of reach", async () => {
    deployment.template = { bootstrap: { expect: 2 } };
    const pair = deployment.startMany(2);
    const [proposer, other] = pair.sort((a, b) => (a.pilot.id < b.pilot.id ? -1 : 1));
    await deployment.world.until(() => proposer!.pilot.state.origin !== undefined, 5000);
    deployment.start();
    proposer!.process.pause();
    deployment.cut([proposer!]);
    await advance(5000);
    expect(other!.pilot.state.code).toBe("FOUNDER_LOST");
    proposer!.process.resume();
    deployment.heal();
    await settled();
    expect(deployment.origins.size).toBe(1);
  });
});

describe("an instance beside a running cluster", () => {
  it("reports the health of the owners, and appears as a standby in their status", async () => {
    const [owner] = await cluster(3);
    const { pilot } = deployment.start();
    await advance(2000);
    const health = pilot.health();
    await advance(100);
    expect(await health).toMatchObject({ standbys: 1, availability: { members: 1 } });
    const [described] = (await deployment.ask(owner!, 0, [["RINGLET", "DESCRIBE"]]))!;
    const { autopilot } = JSON.parse(String(described));
    expect(autopilotNote(autopilot)).toBe("1 standby can replace an owner: 10.0.0.4:8101.");
  });

  it("keeps the strict databases when two of five owners crash together", async () => {
    deployment.template = { ...deployment.template, replicas: 5 };
    const owners = await cluster(7);
    const { group } = owners[0]!.pilot.owner!.served.dispatcher.strict!;
    expect(group.own.raft!.configuration.voters).toHaveLength(5);
    for (const owner of owners.slice(0, 2)) owner.crash("process");
    await expectData();
  });

  it("reports a wrong secret, and creates no cluster of its own", async () => {
    await cluster(1, { secret: "the secret of the cluster" });
    const wrong = deployment.start({ secret: "another long secret", bootstrap: { expect: 1 } });
    await expectWait(wrong, "WRONG_SECRET", /10.0.0.1:\d+ has a different cluster secret/);
  });

  it.each([
    [{ strictDatabases: "all" }, /strict is all on this instance and 1 in the cluster/],
    [{ password: "" }, /requires clients to authenticate/],
    [{ groupVoters: 7 }, /--group-voters is 7/],
  ])("is not promoted with the settings %j", async (given, words) => {
    await cluster(1);
    await expectWait(
      deployment.start({ given: { ...SETTINGS, ...given } }),
      "OPTIONS_DIFFER",
      words,
    );
  });

  it("creates no empty cluster after the only owner is lost", async () => {
    deployment.template = { bootstrap: { expect: 1 }, replicas: 1 };
    const [owner] = await cluster(2);
    owner!.crash("process");
    deployment.start();
    for (const one of deployment.instances) await expectWait(one, "NO_OWNER", /a cluster exists/);
  });

  it("reports two clusters that meet, and joins neither", async () => {
    deployment.template = { bootstrap: { expect: 1 } };
    const [first] = await cluster(1);
    const second = deployment.start();
    deployment.cut([second]);
    await until(() => second.pilot.state.isReady);
    deployment.heal();
    await expectWait(deployment.start(), "CLUSTER_CONFLICT", /Two separate clusters have met/);
    await until(() => [first!, second].every(({ pilot }) => pilot.state.conflict !== undefined));
    expect((await second.pilot.health()).summary).toMatch(/^Degraded: .*a second cluster/);
    expect(await deployment.ask(first!, 0, [["GET", "key"]])).toEqual(["value"]);
    expect(await deployment.ask(second, 0, [["GET", "key"]])).toEqual([null]);
  });

  it("does not start from the data directory of another cluster", async () => {
    deployment.hasVolumes = true;
    deployment.template = { bootstrap: { expect: 1 } };
    const [former] = await cluster(1);
    former!.crash("process");
    await cluster(1);
    const returned = deployment.start({ volume: former!.options.volume });
    await expectWait(returned, "CLUSTER_CONFLICT", /delete their data directories/);
  });
});

describe("a crash", () => {
  beforeEach(() => {
    deployment.template = { replaceAfterMs: undefined };
  });

  const isMember = ({ host }: SimInstance) =>
    deployment.document!.members.some(({ address }) => address.host === host);

  it("of an owner without a disk promotes the old standby at once, and not the restarted owner", async () => {
    const [killed] = await cluster(4);
    const standby = deployment.instances.find(({ ring }) => ring === undefined)!;
    killed!.crash("process");
    deployment.start({ host: killed!.host });
    await settled(5000);
    expect(standby.pilot.state.role).toBe("owner");
    await expectData();
  });

  it.each<[string, boolean, (owner: SimInstance) => void]>([
    ["has exited without a disk", true, (owner) => owner.crash("process")],
    [
      "has exited without a disk, and whose address is gone",
      true,
      (owner) => {
        owner.crash("process");
        // The resets of its connections arrive first, despite the network's jitter.
        deployment.world.schedule(20, "address is removed", () => deployment.cut([owner]));
      },
    ],
    ["is blocked", false, (owner) => owner.process.pause()],
    ["is cut off", false, (owner) => deployment.cut([owner])],
  ])("an owner that %s is replaced early: %s", async (_, isReplaced, fail) => {
    const [owner] = await cluster(4);
    fail(owner!);
    expect(await deployment.until(() => !isMember(owner!), 6000)).toBe(isReplaced);
  });

  describe("of all owners without disks in turn", () => {
    /** Restarts two owners, which then learn of the cluster from the third, and kills that one. */
    async function loseOwners(later: Partial<InstanceOptions>): Promise<SimInstance> {
      const [last, ...first] = await cluster(3, { bootstrap: { expect: 3 } });
      deployment.template = { bootstrap: { expect: 3 }, ...later };
      for (const owner of first) owner.crash("process");
      for (const { host } of first) deployment.start({ host });
      await advance(1000);
      last!.crash("process");
      return last!;
    }

    it("leads to an empty cluster, but only when every address answers", async () => {
      const { host } = await loseOwners({});
      const stranger = deployment.start();
      await advance(6000);
      expect(stranger.pilot.state.code).toBe("NO_OWNER");
      deployment.start({ host });
      await settled();
      expect(await deployment.ask(stranger, 1, [["APPEND", "key", "new"]])).toEqual([3]);
      expect(warningsOf(deployment.instances[0]!).join()).toContain("their data is lost");
    });

    it.each<[string, Partial<InstanceOptions>]>([
      ["with bootstrap: false", { bootstrap: false }],
      ["beside a backup", { veto: () => ({ code: "BUCKET_DATASET", reason: "a backup exists" }) }],
    ])("leads to no new cluster %s", async (_, later) => {
      const { host } = await loseOwners(later);
      deployment.start({ host });
      await advance(8000);
      expect(deployment.origins.size).toBe(1);
      expect(deployment.instances.some(({ pilot }) => pilot.state.isReady)).toBe(false);
    });
  });

  it("of an owner with a disk leaves it time to return", async () => {
    deployment.hasVolumes = true;
    const [owner] = await cluster(4);
    const { version } = deployment.document!;
    owner!.crash("process");
    await advance(4000);
    deployment.start({ host: owner!.host, volume: owner!.options.volume });
    await expectData();
    expect(deployment.document!.version).toBe(version);
  });

  it("keeps a new instance unready before the owners have noticed it", async () => {
    const [owner] = await cluster(3);
    owner!.crash("power");
    const { pilot } = deployment.start();
    expect(await deployment.until(() => pilot.state.isReady, 3000)).toBe(false);
  });

  it.each(breadth([300], [300, 2000]))(
    "in a paced rollout with %i ms of grace loses nothing",
    async (graceMs) => {
      const [first, second, killed] = await cluster(3);
      let steps = 0;
      await rollOut(deployment, [first!, second!], { graceMs, minReadyMs: 4000 }, () => {
        if (++steps === 2) killed!.crash("process");
      });
      await untilExited(deployment, [first!, second!]);
      await expectData();
    },
  );
});

describe("a planned change", () => {
  it("lets the old owners serve until a new one does, and keeps the new instances ready", async () => {
    const old = await cluster(3);
    const added = deployment.startMany(4);
    await settled();
    const states: boolean[] = [];
    for (const { pilot } of added) pilot.onChange(() => states.push(pilot.state.isReady));
    // The new owners are slow to accept clients, although they have the data and the votes.
    const nodes = old.map(({ pilot }) => pilot.owner);
    const { get } = Object.getOwnPropertyDescriptor(LocalMember.prototype, "owner")!;
    const delay = vi.spyOn(LocalMember.prototype, "owner", "get");
    onTestFinished(() => delay.mockRestore());
    delay.mockImplementation(function (this: unknown) {
      return nodes.find((node) => node === get!.call(this));
    });
    for (const owner of old) owner.stop(GRACE_MS);
    await until(() => deployment.document!.change?.step === "settling");
    await advance(2000);
    for (const database of [0, 1]) {
      const replies = await deployment.ask(added[0]!, database, [["SET", "key", "value"]]);
      expect(replies).toEqual(["OK"]);
    }
    delay.mockRestore();
    await untilExited(deployment, old);
    expect(old.map(({ handoverError }) => handoverError)).toEqual(old.map(() => undefined));
    expect(new Set(states)).toEqual(new Set([true]));
    await expectData();
  });

  it("moves an owner to a free machine once its standby has run for a while", async () => {
    deployment.template = { spreadAfterMs: 4000 };
    await cluster(2, { machine: "a" });
    await cluster(1, { machine: "b" });
    const machines = () => deployment.owners.map(({ options }) => options.machine).sort();
    const states: boolean[] = [];
    for (const { pilot } of deployment.owners) {
      pilot.onChange(() => states.push(pilot.state.isReady));
    }
    const bad = deployment.start({ machine: "c" });
    await advance(3000);
    bad.crash("process");
    deployment.start({ machine: "c" });
    await advance(3000);
    expect(deployment.document!.members).toHaveLength(3);
    expect(machines()).toEqual(["a", "a", "b"]);
    await until(() => machines().join() === "a,b,c");
    await expectData();
    expect(new Set(states)).toEqual(new Set([true]));
  });

  it("finds the cluster when discovery returns only the new instances", async () => {
    await cluster(3);
    const discover = async () => [added.pilot.address];
    const added: SimInstance = deployment.start({ discover, bootstrap: false });
    await expectData();
  });
});

describe("replacement", () => {
  const neverCopies = ({ keeper }: Ring) =>
    Object.defineProperty(keeper.copies, "isDone", { value: false });

  it("hands keys, users and the claim from a single instance to its successor", async () => {
    const [first] = await cluster(1, { bootstrap: { expect: 1 } });
    expect(await deployment.ask(first!, 0, [["ACL", "SETUSER", "ann"]])).toEqual(["OK"]);
    first!.stop(GRACE_MS);
    const second = deployment.start();
    await expectData();
    expect(first!.handoverError).toBeUndefined();
    expect(await deployment.ask(second, 0, [["ACL", "USERS"]])).toEqual([["ann", "default"]]);
    expect(deployment.claimed).toBe(first!.pilot.state.origin);
  });

  it("replaces a killed owner after 30 s, and sets its directory aside when it returns", async () => {
    deployment.hasVolumes = true;
    const [killed] = await cluster(3, { replaceAfterMs: undefined });
    killed!.crash("power");
    await advance(2000);
    const standby = deployment.start();
    await advance(27_000);
    expect(standby.pilot.state).toMatchObject({ role: "standby", isReady: false });
    await settled(10_000);
    const returned = deployment.start({ volume: killed!.options.volume });
    await expectData();
    expect(returned.pilot.state.role).toBe("standby");
    expect(warningsOf(returned)).toEqual([expect.stringContaining("set aside")]);
  });

  it("keeps the strict databases when the replacement of all owners is cancelled", async () => {
    const owners = await cluster(3);
    const stalled = deployment.start({ sabotage: { ring: neverCopies } });
    deployment.startMany(2);
    await settled();
    for (const owner of owners) owner.stop(GRACE_MS);
    await advance(3000);
    expect(deployment.document!.change).toMatchObject({ step: "copying", comes: { length: 3 } });
    stalled.crash("process");
    await expectData();
  });

  it("cancels the removal of a rack when an owner that should stay dies", async () => {
    const [leaving, dying] = await cluster(3);
    neverCopies(dying!.ring!);
    leaving!.stop(GRACE_MS);
    await until(() => deployment.document!.change?.step === "copying");
    dying!.crash("process");
    await expectData();
  });

  it("replaces nobody without a majority", async () => {
    const [survivor, ...others] = await cluster(5);
    const { version } = deployment.document!;
    for (const owner of others) owner.crash("process");
    await advance(5000);
    expect(survivor!.ring!.keeper.version).toBe(version);
    for (const { pilot } of deployment.instances) expect(pilot.state.code).toBe("NO_MAJORITY");
  });

  it("continues with another standby when a promoted node cannot start", async () => {
    await cluster(1);
    const ring = () => {
      throw new Error("the disk is full");
    };
    const { pilot } = deployment.start({ sabotage: { ring } });
    await until(() => pilot.state.code === "NODE_FAILED");
    expect(pilot.state.reason).toContain("the disk is full");
    const next = deployment.start();
    await until(() => next.pilot.state.role === "owner", 5000);
  });

  it("pauses the promotions of an instance whose joins are cancelled repeatedly", async () => {
    await cluster(1);
    const ring = ({ keeper }: Ring) =>
      keeper.onChange(({ change }) => {
        if (change?.step === "writing") keeper.memberRequests.cancel().catch(() => {});
      });
    const { pilot } = deployment.start({ sabotage: { ring } });
    await until(() => pilot.state.code === "NODE_FAILED");
    const { version } = deployment.document!;
    await advance(3000);
    expect(deployment.document!.version).toBe(version);
  });

  it("reports a grace period that is too short for the handover", async () => {
    const [owner] = await cluster(4);
    owner!.stop(300);
    await expectData();
    expect(owner!.handoverError).toMatchObject({
      code: "HANDOVER_TIMEOUT",
      message: expect.stringMatching(/within 300 ms: .* this stop is a crash/),
    });
  });

  it("lets an operator connect to an owner that has restarted without a majority", async () => {
    deployment.hasVolumes = true;
    const owners = await cluster(3);
    for (const owner of owners) owner.crash("process");
    const { pilot } = deployment.start({ volume: owners[0]!.options.volume });
    await until(() => pilot.owner !== undefined, 40_000);
    expect(pilot.state).toMatchObject({ code: "NO_MAJORITY", isReady: false });
  });

  it("lets all instances stop together, and restart from their directories", async () => {
    deployment.hasVolumes = true;
    const owners = await cluster(3);
    const startedMs = deployment.world.nowMs;
    for (const owner of owners) owner.stop(GRACE_MS);
    await untilExited(deployment, owners);
    expect(deployment.world.nowMs - startedMs).toBeLessThan(5000);
    for (const owner of owners) {
      expect(owner.handoverError).toBeUndefined();
      expect(warningsOf(owner)).toContainEqual(
        expect.stringContaining("All instances are stopping"),
      );
      deployment.start({ volume: owner.options.volume });
    }
    await expectData();
  });
});
