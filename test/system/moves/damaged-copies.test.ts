/** Breaks the code that copies a table to a bucket or to another member. The product must report it. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { beforeEach, describe, expect, it, type TestContext, vi } from "vitest";
import { SnapshotUpload } from "../../../src/bucket/snapshot.ts";
import { PendingFrames } from "../../../src/bucket/table/pending-frames.ts";
import { decodeWrite, encodeWrite, FRAME, frameHead, frameKey } from "../../../src/link/frame.ts";
import { EmbeddedPages } from "../../../src/ring/catch-up/embedded-pages.ts";
import { PAGE_FORMAT } from "../../../src/ring/catch-up/page-format.ts";
import { splitFrames } from "../../../src/store/replication/state-frames.ts";
import { LogLimits } from "../../../src/strict/log/log-limits.ts";
import { MovingState } from "../../../src/strict/transfer/moving-state.ts";
import { breadth } from "../../breadth.ts";
import { until } from "../helpers/until.ts";
import { differences, readContents } from "./checker.ts";
import { askOnce, type Command, connected } from "./connection.ts";
import { Deployment, type DeploymentOptions, type Mode } from "./deployment.ts";
import { edited, replace, textOf } from "./faults.ts";
import { LATER, range } from "./samples.ts";
import { ringlet } from "./ways.ts";

/** Some keys of each kind are in every range that can move. */
const KEYS: readonly Command[] = range(12).flatMap((at) => [
  ["SET", `lease:${at}`, "value-a", "PXAT", LATER],
  ["SADD", `team:${at}`, "member-a", "member-b"],
]);

type Fault = (frame: Uint8Array) => Uint8Array[];

const isLease = (frame: Uint8Array) => textOf(frameKey(frame)).startsWith("lease:");

const FAULTS = {
  "drops a key": (frame) => (isLease(frame) ? [] : [frame]),
  "changes a byte": (frame) => [edited(frame, "value-a", "value-b")],
  "drops an element": (frame) => [edited(frame, "member-a", "member-b")],
  "changes an expiry": (frame) => [
    isLease(frame) ? encodeWrite({ ...decodeWrite(frame), expiry: BigInt(LATER) + 1n }) : frame,
  ],
} satisfies Record<string, Fault>;

type FaultName = keyof typeof FAULTS;

const faults = (plain: FaultName) => breadth([plain], Object.keys(FAULTS) as FaultName[]);

const damaged = (frames: Uint8Array, name: FaultName): Uint8Array =>
  Buffer.concat(
    splitFrames(frames).flatMap((frame) =>
      frameHead(frame).type === FRAME.write ? FAULTS[name](frame) : [frame],
    ),
  );

async function started(context: TestContext, mode: Mode, options?: DeploymentOptions) {
  const deployment = await Deployment.start(context, mode, options);
  context.onTestFinished(() => deployment.stop());
  return deployment;
}

const fill = (deployment: Deployment) => connected(deployment, (one) => one.askAll(KEYS));

const untilLogged = (deployment: Deployment, text: string) =>
  until(
    () => deployment.log.includes(text),
    () => deployment.log,
  );

describe("a bucket", () => {
  const damageSnapshots = (name: FaultName) =>
    replace(SnapshotUpload, "upload", (upload, pages) =>
      upload(
        (async function* () {
          for await (const page of pages) yield damaged(page, name);
        })(),
      ),
    );

  /** Returns a bucket that has the keys in its snapshot or its log, after a clean stop. */
  async function backUp(
    context: TestContext,
    place: "snapshot" | "log",
    mode: Mode = "standalone",
  ) {
    const source = await started(context, mode);
    const url = pathToFileURL(join(source.folder, "bucket")).href;
    if (place === "snapshot") await fill(source);
    await source.restart(() => ["--bucket", url]);
    await until(async () =>
      /bucket_health:Healthy/.test(`${await askOnce(source, "INFO", "all")}`),
    );
    if (place === "log") await fill(source);
    await source.restart(() => []);
    vi.restoreAllMocks();
    return { url, file: join(source.folder, "restored.rdb") };
  }

  async function expectRefused({ url, file }: { url: string; file: string }) {
    const report = /VERIFICATION_FAILED: .* does not match the digest that its writer computed/;
    await expect(ringlet("bucket", "restore", url, "--to", file)).rejects.toThrow(report);
    expect(existsSync(file)).toBe(false);
    await expect(ringlet("bucket", "status", url, "--verify")).rejects.toThrow("does not match");
    const summary = await ringlet("bucket", "restore", url, "--to", file, "--allow-partial");
    expect(summary).toContain("keys are missing or wrong");
  }

  describe.for(breadth<Mode[]>(["standalone"], ["standalone", "strict"]))("of %s", (mode) => {
    it.for(faults("drops a key"))("is not restored if its snapshot %s", async (name, context) => {
      damageSnapshots(name);
      await expectRefused(await backUp(context, "snapshot", mode));
    });

    it.for(faults("changes a byte"))("is not restored if its log %s", async (name, context) => {
      replace(PendingFrames, "take", (take) => take().map((one: Uint8Array) => damaged(one, name)));
      await expectRefused(await backUp(context, "log", mode));
    });
  });

  it.for(faults("changes an expiry"))("is not finished if a restore %s", async (name, context) => {
    const { url } = await backUp(context, "log");
    const restore = () => ringlet("bucket", "restore", url, "--to", `${url}-restored`);
    damageSnapshots(name);
    await expect(restore()).rejects.toThrow("does not equal its source");
    await expect(ringlet("bucket", "status", `${url}-restored`)).rejects.toThrow("Incomplete");
    vi.restoreAllMocks();
    expect(await restore()).toContain("Verified against the writer's digest.");
  });
});

describe("a member that joins a ring", () => {
  const damagePages = (name: FaultName) =>
    replace(EmbeddedPages, "serve", (serve, ...args) => {
      const page: Uint8Array = serve(...args);
      const frames = damaged(page.subarray(PAGE_FORMAT.header), name);
      return Buffer.concat([page.subarray(0, PAGE_FORMAT.header), frames]);
    });

  it.for(faults("changes a byte"))(
    "ends up with no difference if a copy %s",
    async (name, context) => {
      const ring = await started(context, "ring");
      await fill(ring);
      const expected = await readContents(ring);
      damagePages(name);
      const joiner = await ring.startJoining(ring.members[0]!.rack!);
      // The repair of a key compares stamps, so it cannot replace a wrong value.
      const isRepaired = name.startsWith("drops");
      await untilLogged(ring, isRepaired ? "lacked data" : "do not equal their source");
      if (!isRepaired) {
        expect(ring.log).toMatch(/differences.*(lease|team):\d/);
        await ring.forget(joiner);
      }
      await ring.settled();
      expect(ring.members).toHaveLength(isRepaired ? 4 : 3);
      expect(differences(expected, await readContents(ring))).toEqual({});
    },
  );
});

describe("a member of a strict cluster", () => {
  const REPORT = "do not match the digest of their source";

  // A member copies the state only if the log no longer starts at the beginning.
  beforeEach(() => void vi.spyOn(LogLimits.prototype, "retainedBytes", "get").mockReturnValue(256));

  const damageStates = (name: FaultName) =>
    replace(MovingState, "parts", function* (parts) {
      for (const part of parts()) yield { ...part, bytes: damaged(part.bytes, name) };
    });

  it.for(faults("drops an element"))("discards a state that %s", async (name, context) => {
    const cluster = await started(context, "strict");
    await fill(cluster);
    const expected = await readContents(cluster);
    damageStates(name);
    const joining = cluster.join(cluster.members[0]!.rack!);
    await untilLogged(cluster, REPORT);
    vi.restoreAllMocks();
    await joining;
    cluster.members.reverse();
    expect(differences(expected, await readContents(cluster))).toEqual({});
  });

  it.for(breadth([], faults("drops a key")))(
    "does not split a shard if a copy %s",
    async (name, context) => {
      const cluster = await started(context, "shards", { perRack: 1 });
      await fill(cluster);
      const expected = await readContents(cluster);
      for (const { rack } of [...cluster.members]) await cluster.join(rack!);
      damageStates(name);
      let hasEnded = false;
      const split = ringlet("shard", "split", "0", "--node", cluster.address);
      void split.finally(() => (hasEnded = true));
      await until(() => cluster.log.split(REPORT).length > 6 || hasEnded);
      expect(hasEnded).toBe(false);
      vi.restoreAllMocks();
      await split;
      expect(differences(expected, await readContents(cluster))).toEqual({});
    },
  );
});
