/** Tests which nodes are unloaded, and how a starting node waits for memory. */
import { expect, it } from "vitest";
import { RingletError } from "../../../src/base/errors.ts";
import { type MemoryShare, SharedMemory } from "../../../src/base/shared-memory.ts";
import { TestRuntime } from "../server/node-under-test.ts";

const MIB = 1024 ** 2;
const LIMIT = 48 * MIB;

function isolate() {
  const memory = new SharedMemory();
  const runtime = new TestRuntime();
  const unloaded: string[] = [];
  const admit = <T>(load: (share: MemoryShare) => T) => memory.admit(LIMIT, runtime, "new", load);
  async function add(name: string, mebibytes: number, isIdle: boolean) {
    const share = memory.join(LIMIT, () => runtime.monotonic(), name);
    const node = { share, mebibytes, isIdle };
    share.begin(() => node.mebibytes * MIB);
    share.allowUnloading({ isIdle: () => node.isIdle, unload: () => void unloaded.push(name) });
    await runtime.advance(1);
    return node;
  }
  return { runtime, unloaded, admit, add };
}

it("unloads only as many idle nodes as needed, least recently used first", async () => {
  const { add, unloaded, runtime } = isolate();
  await add("busy", 4, false);
  const used = await add("used", 12, true);
  await add("old", 12, true);
  await add("recent", 10, true);
  used.share.linearBudget(0);
  expect(unloaded).toEqual([]);
  const growing = await add("growing", 8, false);
  expect(growing.share.linearBudget(0)).toBe(44 * MIB);
  expect(unloaded).toEqual(["old"]);
  growing.mebibytes = 20;
  await runtime.advance(1);
  expect(unloaded).toEqual(["old", "recent"]);
  growing.share.makeRoom(LIMIT);
  expect(unloaded).toEqual(["old", "recent", "used"]);
});

it("unloads an idle node when it stops counting its memory", async () => {
  const { add, unloaded, runtime } = isolate();
  await add("silent", 10, true);
  await runtime.advance(16_000);
  await add("other", 10, true);
  expect(unloaded).toEqual(["silent"]);
});

it("waits for busy nodes, asks them to close, and then loads the data again", async () => {
  const { add, admit, runtime } = isolate();
  const busy = await add("busy", 30, false);
  expect(busy.share.isWanted).toBe(false);
  let loads = 0;
  const admitted = admit((share) => {
    loads++;
    if (share.linearBudget(0) < 30 * MIB) throw new RingletError("OOM", "too large");
  });
  await runtime.advance(1000);
  expect([loads, busy.share.isWanted]).toEqual([1, true]);
  busy.isIdle = true;
  await runtime.advance(1000);
  await admitted;
  expect([loads, busy.share.isWanted]).toEqual([2, false]);
});

it("refuses a node if the others stay busy", async () => {
  const { add, admit, runtime, unloaded } = isolate();
  await add("busy", 44, false);
  const refusal = admit(() => {}).catch((error: unknown) => error);
  await runtime.advance(6000);
  expect(await refusal).toMatchObject({ code: "MEMORY_SHARED" });
  expect(unloaded).toEqual([]);
});

it("does not wait if the data is too large for an empty isolate", async () => {
  const error = new RingletError("OOM", "too large");
  const load = () => {
    throw error;
  };
  await expect(isolate().admit(load)).rejects.toBe(error);
});
