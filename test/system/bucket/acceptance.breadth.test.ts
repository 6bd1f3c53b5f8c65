// What a bucket promises, tested with real processes behind a faulty proxy. Each deployment goes
// through the same scenarios, which mostly wait for leases and therefore run concurrently.
// Runs alone, because the promises have time limits. RINGLET_TEST_ROUNDS sets the number of rounds.
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it, type TestContext, vi } from "vitest";
import { until } from "../helpers/until.ts";
import { audit, type Write } from "./acceptance/audit.ts";
import { ask, connectTo } from "./acceptance/clients.ts";
import { type Deployment, Platform, type Rollout } from "./acceptance/platform.ts";
import { FREE, SECRET } from "./nodes.ts";
import { sharedS3Server } from "./s3-servers.ts";

vi.setConfig({ maxConcurrency: 100, testTimeout: 600_000 });

const ROUNDS = Number(process.env.RINGLET_TEST_ROUNDS ?? 3);
/** Half of the kills have a healthy bucket, and half a faulty one. */
const KILLS = Math.ceil(ROUNDS / 2);
/** The rounds of the other scenarios that wait for a takeover. */
const FEW_ROUNDS = Math.ceil(ROUNDS / 5);
/** The time between the starts of a deployment's tests, so that few processes start at once. */
const STAGGER_MS = 1100 * ROUNDS;
/** Several clusters share the cores, so a leader that waits for one must not lose its leadership. */
const ELECTION_MS = process.env.RINGLET_TEST_ELECTION_MS ?? "750";
const SERVERS = { minio: sharedS3Server("minio"), seaweedfs: sharedS3Server("seaweedfs") };
const FAULTS = { delay: 0.1, dropRequest: 0.04, dropReply: 0.04, fail: 0.04, failAfter: 0.04 };
/** A node notes the time of a write just after its reply, and can be preempted in between. */
const JITTER_MS = 100;
/** What a crash may lose unless the deployment is synchronous, by the state of the bucket. */
const MAY_LOSE_MS = { healthy: 2000, faulty: 10_000 + JITTER_MS };

// ---- Deployments ----

const startFirst: Rollout = async (platform, old) => {
  await (await platform.start(old.index, true)).ready;
  await platform.terminate(old);
};

const overlap: Rollout = async (platform, old) => {
  const next = await platform.start(old.index);
  await sleep(platform.random.between(1000, 3000));
  await platform.terminate(old);
  await next.ready;
};

const stopFirst: Rollout = async (platform, old) => {
  await platform.terminate(old);
  await (await platform.start(old.index)).ready;
};

/** Replaces a member of a cluster, which needs it before the next one can stop. */
const restartMember: Rollout = async (platform, old) => {
  await platform.terminate(old);
  await startMember(platform, old.index);
};

async function startMember(platform: Platform, index: number): Promise<void> {
  const member = await platform.start(index);
  await member.ready;
  const client = await connectTo(member.port);
  await until(async () => typeof (await ask(client, ["DBSIZE"])) === "number");
  client.close();
}

/** The safe mode is the default. */
const SYNC_FLAGS = { always: [], everysec: ["--bucket-sync", "everysec"] };

const home = (mode: "everysec" | "always"): Deployment => ({
  name: `a home (${mode})`,
  isSynchronous: mode === "always",
  isBackup: false,
  instances: 1,
  flags: ({ startsFirst }) => [
    ...SYNC_FLAGS[mode],
    ...(startsFirst ? ["--bucket-takeover", "yes"] : []),
  ],
  rollouts: [startFirst, overlap],
});

/** With the cluster secret, `ringlet serve` runs what joinCluster({ bucket, secret }) runs. */
const instances = (mode: "everysec" | "always"): Deployment => ({
  name: `an owner with standbys (${mode})`,
  isSynchronous: mode === "always",
  isBackup: false,
  instances: 2,
  flags: () => [...SYNC_FLAGS[mode], "--dyn-listen", FREE],
  variables: { RINGLET_CLUSTER_SECRET: SECRET },
  rollouts: [startFirst, stopFirst],
});

const DEPLOYMENTS: readonly Deployment[] = [
  home("everysec"),
  home("always"),
  {
    name: "a standalone node with a backup",
    isSynchronous: false,
    isBackup: true,
    instances: 1,
    flags: ({ disk }) => ["--data", disk],
    // Two processes cannot share a data directory.
    rollouts: [stopFirst],
  },
  instances("everysec"),
  instances("always"),
  {
    name: "a strict cluster with a backup",
    isSynchronous: false,
    isBackup: true,
    instances: 3,
    flags: ({ index, disk, peers }) => [
      ...["--strict", "all", "--data", disk, "--group-election", ELECTION_MS],
      ...["--peers", peers.join(), "--dyn-listen", peers[index]],
    ],
    rollouts: [restartMember],
  },
];

// ---- Scenarios ----

type Scenario = (platform: Platform, context: TestContext) => Promise<void>;

const crashAt = (at: number, { deployment, proxy }: Platform) => ({
  at,
  mayLoseMs: deployment.isSynchronous ? 0 : MAY_LOSE_MS[proxy.injected > 0 ? "faulty" : "healthy"],
});

/** Starts clients, and resolves just after a reply, when a crash is most likely to lose a write. */
async function runLoad({ clients, random }: Platform, ms: number): Promise<void> {
  clients.start();
  await sleep(random.between(ms, ms + 1000));
  await clients.nextAcknowledgement();
}

/** Requires that the bucket alone has all data after an orderly stop under load. */
async function stopAndRecover(platform: Platform): Promise<void> {
  await platform.untilCurrent();
  await runLoad(platform, 500);
  await Promise.all(platform.serving.map((instance) => platform.terminate(instance)));
  await platform.clients.stop();
  await platform.recoverFromBucket();
  await platform.audit();
}

const kills =
  (rounds: number): Scenario =>
  async (platform) => {
    for (let round = 0; round < rounds; round++) {
      await platform.untilCurrent();
      await runLoad(platform, 2500);
      const at = await platform.killAll();
      await platform.recoverFromBucket();
      await platform.audit(crashAt(at, platform));
    }
  };

const killDuringOutage: Scenario = async (platform, { expect }) => {
  await runLoad(platform, 500);
  platform.proxy.choose = (method) => (method === "PUT" ? "fail" : undefined);
  await sleep(MAY_LOSE_MS.faulty + 3000);
  const at = await platform.killAll();
  platform.proxy.choose = undefined;
  await platform.recoverFromBucket();
  const { lostMs } = await platform.audit(crashAt(at, platform));
  // This is the negative control with real processes: the audit sees what the default mode loses.
  if (!platform.deployment.isSynchronous) expect(lostMs).toBeGreaterThan(MAY_LOSE_MS.healthy);
};

const deployments =
  (rounds: number): Scenario =>
  async (platform) => {
    const { rollouts } = platform.deployment;
    for (let round = 0; round < rounds; round++) {
      await runLoad(platform, 1000);
      await platform.deploy(rollouts[round % rollouts.length]);
      await platform.clients.nextAcknowledgement();
      await platform.audit();
    }
    await stopAndRecover(platform);
  };

const frozenOwner: Scenario = async (platform, { expect }) => {
  const { clients, proxy } = platform;
  proxy.faults = { delay: 0.1, dropReply: 0.15, failAfter: 0.1 };
  for (let round = 0; round < FEW_ROUNDS; round++) {
    await clients.require("SET", "owner", "frozen");
    const frozen = platform.serving;
    const connect = () => Promise.all(frozen.map(({ port }) => connectTo(port)));
    const [readers, writers] = [await connect(), await connect()];
    await runLoad(platform, 1500);
    for (const instance of frozen) {
      instance.process.kill("SIGSTOP");
      instance.state = "frozen";
    }
    const at = performance.now();
    await platform.startAll();
    await clients.require("SET", "owner", "successor");
    await runLoad(platform, 0);

    // These requests are the first thing that the frozen processes see.
    const reads = Promise.all(readers.map((client) => ask(client, ["GET", "owner"])));
    const writes = Promise.all(writers.map((client) => clients.write(client)));
    for (const { process } of frozen) process.kill("SIGCONT");
    expect(await reads).not.toContain("frozen");
    await writes;
    await clients.nextAcknowledgement();
    await platform.audit(crashAt(at, platform));
    for (const client of [...readers, ...writers]) client.close();
    for (const { process } of frozen) process.kill("SIGKILL");
  }
};

/** Two standbys compete for the place of a killed or frozen owner, while clients use all instances. */
const failedOwner =
  (signal: "SIGKILL" | "SIGSTOP"): Scenario =>
  async (platform, { expect }) => {
    const { clients, deployment } = platform;
    for (let round = 0; round < FEW_ROUNDS; round++) {
      if (platform.serving.length < 3) await (await platform.start(deployment.instances)).ready;
      await clients.require("SET", "owner", "failed");
      const owner = await platform.owner();
      const [reader, writer] = [await connectTo(owner.port), await connectTo(owner.port)];
      await runLoad(platform, 1500);
      owner.process.kill(signal);
      owner.state = signal === "SIGSTOP" ? "frozen" : "exited";
      const at = performance.now();
      await clients.require("SET", "owner", "successor");
      await runLoad(platform, 0);

      if (signal === "SIGSTOP") {
        const late = Promise.all([ask(reader, ["GET", "owner"]), clients.write(writer)]);
        owner.process.kill("SIGCONT");
        expect(await late).not.toContain("failed");
        owner.state = "ready";
      }
      for (const client of [reader, writer]) client.close();
      // Each instance, including one that has woken, must serve the successor's data.
      for (const { port } of platform.serving) {
        const read = async () => {
          const client = await connectTo(port);
          const reply = await ask(client, ["GET", "owner"]).finally(() => client.close());
          return typeof reply === "string" && reply;
        };
        expect(await vi.waitUntil(read, { timeout: 30_000, interval: 100 })).toBe("successor");
      }
      await platform.audit(crashAt(at, platform));
    }
  };

/** The cluster survives each kill of the member that uploads. At the end, only its backup survives. */
const killedWriter: Scenario = async (platform, context) => {
  const { clients, peers } = platform;
  for (let round = 0; round < KILLS; round++) {
    await runLoad(platform, 1000);
    const info = await platform.untilCurrent();
    const { process, ended, index } = platform.serving.find(({ index }) =>
      info.includes(`bucket_member:${peers[index]}\r`),
    )!;
    process.kill("SIGKILL");
    await ended;
    await clients.nextAcknowledgement();
    await startMember(platform, index);
    await platform.untilCurrent();
    await platform.audit();
  }
  await kills(1)(platform, context);
};

/** The bad release crashes soon after its first reply, and in every other start before it is ready. */
const crashLoop: Scenario = async (platform) => {
  await runLoad(platform, 1000);
  await platform.deploy(platform.deployment.rollouts[0]);
  for (let round = 0; round < FEW_ROUNDS; round++) {
    await runLoad(platform, 0);
    const at = await platform.killAll();
    await platform.launch();
    await sleep(platform.random.between(300, 3000));
    await platform.killAll();
    // The last of these starts is the rollback.
    await platform.startAll();
    await platform.audit(crashAt(at, platform));
  }
  await stopAndRecover(platform);
};

const uploads: Scenario = async (platform, { expect }) => {
  const { clients, deployment, proxy } = platform;
  const before = { uploads: proxy.counts.PUT, at: performance.now() };
  await runLoad(platform, 8000);
  await clients.stop();
  await platform.untilCurrent("bucket_pending_bytes:0\r");
  const count = proxy.counts.PUT - before.uploads;
  const seconds = (performance.now() - before.at) / 1000;
  expect(count).toBeGreaterThan(seconds / 2);
  expect(count).toBeLessThanOrEqual(deployment.isSynchronous ? clients.requests : seconds + 2);

  // The lease is renewed meanwhile, and reads change nothing.
  await sleep(12_000);
  await platform.audit();
  expect(proxy.counts.PUT - before.uploads).toBe(count);
};

function testDeployment(deployment: Deployment): void {
  let turns = 0;
  const test = (
    title: string,
    scenario: Scenario,
    { store = "minio" as keyof typeof SERVERS, isFaulty = true } = {},
  ) => {
    const delayMs = STAGGER_MS * turns++;
    it(title, async (context) => {
      await sleep(delayMs);
      const platform = await Platform.open(context, await SERVERS[store](context), deployment);
      const { proxy, clients, audits } = platform;
      if (isFaulty) proxy.faults = FAULTS;
      await platform.startAll();
      await platform.untilCurrent();
      await scenario(platform, context);
      context.expect(proxy.injected > 0 || !isFaulty, "the proxy has injected a fault").toBe(true);
      const lost = audits.reduce((sum, { lost }) => sum + lost, 0);
      const lostMs = Math.max(...audits.map(({ lostMs }) => lostMs));
      await context.annotate(
        `${clients.requests} requests, ${proxy.injected} faults, ${lost} lost writes, at most ${lostMs} ms at a time`,
      );
    });
  };

  // The longest tests come first.
  test("loses nothing in deployments", deployments(ROUNDS));
  test("keeps its promise when all instances are killed, with a faulty bucket", kills(KILLS));
  test("keeps its promise when all instances are killed", kills(KILLS), { isFaulty: false });
  test("gets its data back after a release that crashes in a loop", crashLoop);
  if (deployment.isBackup && deployment.instances > 1) {
    test("continues its backup when the uploading member is killed", killedWriter);
    // The remaining scenarios concern the writer and the store, which a standalone node shares.
    return;
  }
  if (deployment.instances > 1) {
    test("replaces a frozen owner with a standby, and takes it back", failedOwner("SIGSTOP"));
    test("replaces a killed owner with a standby", failedOwner("SIGKILL"));
  }
  // A backup has no lease, and no limit on its lag.
  if (!deployment.isBackup) {
    test("never has two writers when a frozen owner wakes", frozenOwner);
    test("keeps its promise when it is killed while uploads fail", killDuringOutage, {
      isFaulty: false,
    });
  }
  test("uploads regularly under writes, and not while idle", uploads, { isFaulty: false });
  test("keeps its promise when all instances are killed, on SeaweedFS", kills(1), {
    store: "seaweedfs",
  });
  test("loses nothing in a deployment, on SeaweedFS", deployments(1), { store: "seaweedfs" });
}

// The deployments run one after the other, because two of them saturate two slow cores.
for (const deployment of DEPLOYMENTS) {
  describe(deployment.name, () => {
    describe.concurrent("under load", () => testDeployment(deployment));
  });
}

describe("the audit", () => {
  /** Five transfers of 1 from account 0 to account 1, one each second. */
  const history = (): Write[] =>
    [0, 1, 2, 3, 4].map((number) => ({
      number,
      transfer: { from: 0, to: 1, amount: 1 },
      sentAt: 1000 * number,
      acknowledgedAt: 1000 * number + 10,
    }));
  const found = (...numbers: number[]) => ({
    numbers: new Set(numbers),
    balances: [-numbers.length, numbers.length],
  });
  const crash = { at: 4500, mayLoseMs: 2000 };
  const withLast = (change: Partial<Write>) => history().with(4, { ...history()[4], ...change });

  it("accepts a loss of the last writes, and either outcome of an unanswered write", () => {
    expect(audit(history(), found(0, 1), crash)).toEqual({ violations: [], lost: 3, lostMs: 1990 });
    for (const data of [found(0, 1, 2, 3), found(0, 1, 2, 3, 4)]) {
      expect(audit(withLast({ acknowledgedAt: undefined }), data).violations).toEqual([]);
    }
  });

  it.for<[string, ...Parameters<typeof audit>]>([
    ["a transaction is split", history(), { ...found(0, 1, 2, 3), balances: [-5, 4] }, crash],
    ["acknowledged writes are lost", history(), found(0, 1, 2, 3), undefined],
    ["acknowledged writes are lost", history(), found(0, 1, 2, 3), { ...crash, mayLoseMs: 0 }],
    ["the writes of 2990 ms are lost", history(), found(0), crash],
    ["survived an earlier write", history(), found(0, 1, 2, 4), crash],
    ["after the crash are lost", history(), found(0, 1, 2, 3), { ...crash, at: 3500 }],
    ["refused writes exist", withLast({ isRefused: true }), found(0, 1, 2, 3, 4), crash],
    ["since the previous audit", withLast({ wasFound: true }), found(0, 1, 2, 3), crash],
    ["since the previous audit", withLast({ wasFound: false }), found(0, 1, 2, 3, 4), crash],
  ])("reports: %s", ([text, ...input]) => {
    expect(audit(...input).violations).toEqual([expect.stringContaining(text)]);
  });
});
