/** Live queries on a local database whose node is replaced or unavailable, in simulated time. */
import { expect, it, onTestFinished, vi } from "vitest";
import { RingletError } from "../../../src/base/errors.ts";
import { SILENT } from "../../../src/base/logger.ts";
import { lcs } from "../../../src/commands/string/lcs.ts";
import type { ServedNode } from "../../../src/doors/served-node.ts";
import type { FeatureLoaders } from "../../../src/local/late-features.ts";
import { LocalDatabase } from "../../../src/local/local-database.ts";
import { accessTo, startLocalNode } from "../../../src/local/local-node.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { World } from "../../../src/sim/world.ts";
import { CommandError } from "../../../src/store/command.ts";
import { openKernel } from "../store/store-under-test.ts";
import { SharedStage } from "./shared-stage.ts";

/** Opens a database with a query on "k". The database dials `owner.node` or gets `owner.error`. */
async function open() {
  const world = new World({ seed: "live", settle: () => new Promise(setImmediate) });
  const runtime = world.process("tab");
  const common = { runtime, log: SILENT, settings: {}, features: {} as FeatureLoaders };
  const start = () => startLocalNode({ ...common, kernel: openKernel("types") });
  const owner: { node: ServedNode; error?: RingletError | undefined } = { node: await start() };
  const dial = () => (owner.error ? Promise.reject(owner.error) : accessTo(owner.node).dial());
  const close = async () => {};
  const db = new LocalDatabase({ runtime, codec: loadCodec(), access: { dial, close } });
  onTestFinished(() => db.close());
  const watch = (...command: string[]) => {
    const seen: unknown[] = [];
    db.live(command).subscribe(({ status, data, error }) =>
      seen.push(status === "ready" ? data : (error?.code ?? status)),
    );
    return seen;
  };
  const settle = async (work?: Promise<unknown>) => {
    await Promise.all([work, world.advance(6000)]);
  };
  const seen = watch("GET", "k");
  await settle();
  await settle(db.set("k", "old"));
  expect(seen.splice(0)).toEqual(["loading", null, "old"]);
  return { db, owner, start, watch, settle, seen };
}

it("queries keep their results during a takeover, and then follow the new node", async () => {
  const { db, owner, start, watch, settle, seen } = await open();
  owner.error = new RingletError("DIAL_FAILED", "there is no owner yet");
  const interrupted = watch("STRLEN", "k");
  await settle(owner.node.close());
  const meanwhile = watch("EXISTS", "k");
  await settle();
  expect([seen, meanwhile]).toEqual([[], ["loading"]]);
  owner.node = await start();
  owner.error = undefined;
  await settle(db.set("k", "newer"));
  await settle(db.set("k", "newest"));
  expect(seen.slice(-2)).toEqual(["newer", "newest"]);
  expect(interrupted.slice(-2)).toEqual([5, 6]);
  expect(meanwhile.at(-1)).toBe(1);
  expect([...seen, ...interrupted, ...meanwhile]).not.toContain("CLOSED");
});

it("queries report a storage error once, and recover when the node is available again", async () => {
  const { owner, start, watch, settle, seen } = await open();
  owner.error = new RingletError("STORE_FAILED", "the storage has failed");
  await settle(owner.node.close());
  const meanwhile = watch("EXISTS", "k");
  await settle();
  owner.node = await start();
  owner.error = undefined;
  await settle();
  expect(seen).toEqual(["STORE_FAILED", null]);
  expect(meanwhile).toEqual(["loading", "STORE_FAILED", 0]);
});

it("a query recovers from a temporary error although none of its keys changes", async () => {
  const { db, settle, watch } = await open();
  // Unlike GET, LCS runs in the host, where the test can make it fail.
  const seen = watch("LCS", "k", "k");
  await settle();
  expect(seen.splice(0)).toEqual(["loading", "old"]);
  const spy = vi.spyOn(lcs, "run").mockImplementationOnce(() => {
    throw new CommandError("BUSY a script is running");
  });
  onTestFinished(() => spy.mockRestore());
  await settle(db.set("k", "new"));
  expect(seen).toEqual(["BUSY", "new"]);
});

it("a query in another tab sees only stored writes, also across a rollback and a takeover", async () => {
  const stage = new SharedStage();
  const [owner, follower] = [await stage.open(), await stage.open()];
  const seen: unknown[] = [];
  follower.db.live(["GET", "k"]).subscribe(({ data, error }) => seen.push(error?.code ?? data));
  const shows = (value: unknown) => stage.until(() => seen.at(-1) === value);
  await shows(null);
  await owner.run("SET", "k", "stored");
  await shows("stored");
  stage.onPut = () => {
    throw new RingletError("STORE_FULL", "the quota is used up");
  };
  expect(await owner.run("SET", "k", "lost")).toBe("STORE_FULL");
  stage.onPut = () => {};
  await owner.run("SET", "k", "after the rollback");
  await shows("after the rollback");
  owner.process.kill();
  await stage.until(() => follower.db.isOwner);
  await follower.run("SET", "k", "after the takeover");
  await shows("after the takeover");
  expect(seen).toEqual([undefined, null, "stored", "after the rollback", "after the takeover"]);
});
