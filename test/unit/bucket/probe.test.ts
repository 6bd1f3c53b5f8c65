import { randomBytes } from "node:crypto";
import { expect, it } from "vitest";
import { RingletError } from "../../../src/base/errors.ts";
import { probeStore } from "../../../src/bucket/probe.ts";
import { Random } from "../../../src/sim/random.ts";
import { SEED } from "../../seed.ts";

const NOW = 1_800_000_000_000;
const runtime = {
  now: () => NOW,
  randomBytes,
  after(_: number, task: () => void) {
    queueMicrotask(task);
    return { cancel() {} };
  },
};

type Kind = "atomic" | "ignores conditions" | "checks before it writes" | "forgets";

/** Returns a store whose requests fail, before or after their effect, whenever `fails()` is true. */
function storeOf(kind: Kind, fails = () => false) {
  const objects = new Map<string, Uint8Array>();
  const faulty =
    (work) =>
    async (...given) => {
      if (fails()) throw new RingletError("BUCKET_UNAVAILABLE", "lost request");
      const result = await work(...given);
      if (fails()) throw new RingletError("BUCKET_UNAVAILABLE", "lost reply");
      return result;
    };
  const create = async (name: string, body: Uint8Array) => {
    if (kind !== "ignores conditions" && objects.has(name)) return false;
    if (kind === "checks before it writes") await Promise.resolve();
    objects.set(name, body);
    return true;
  };
  return {
    objects,
    url: "s3://shop",
    create: faulty(create),
    put: faulty((name, body) => objects.set(name, body)),
    get: faulty((name) => (kind === "forgets" ? undefined : objects.get(name))),
    list: faulty(() => [...objects.keys()].map((name) => ({ name, bytes: 1 }))),
    delete: faulty((name) => objects.delete(name)),
  };
}

const verdictOn = (store) =>
  probeStore(store, runtime).then(
    () => "safe",
    ({ code }) => code,
  );

it.for(["ignores conditions", "checks before it writes", "forgets"] as const)(
  "refuses a store that %s, and cleans up",
  async (kind) => {
    const store = storeOf(kind);
    expect(await verdictOn(store)).toBe("BUCKET_UNSUPPORTED");
    expect(store.objects.size).toBe(0);
  },
);

it.for([
  ["atomic", "safe"],
  ["ignores conditions", "BUCKET_UNSUPPORTED"],
] as const)("gives no wrong verdict under faults: %s", async ([kind, expected]) => {
  const random = new Random(`${SEED}`);
  const verdicts = new Set();
  for (let run = 0; run < 300; run++) {
    verdicts.add(await verdictOn(storeOf(kind, () => random.chance(run / 400))));
  }
  expect(verdicts).toEqual(new Set([expected, "BUCKET_UNAVAILABLE"]));
});

it("abandons slow losers, and deletes its object", async () => {
  const store = storeOf("atomic");
  const create = (name: string, body: Uint8Array, { signal }) =>
    body[0] < 2
      ? store.create(name, body)
      : new Promise((_, reject) => signal.addEventListener("abort", reject));
  expect(await verdictOn({ ...store, create })).toBe("safe");
  expect(store.objects.size).toBe(0);
});

it("reports a missing permission to delete", async () => {
  const denied = () => Promise.reject(new RingletError("BUCKET_DENIED", ""));
  expect(await verdictOn({ ...storeOf("atomic"), delete: denied })).toBe("BUCKET_DENIED");
});

it("deletes the old objects of other probes, and nothing else", async () => {
  const store = storeOf("atomic");
  const id = "0".repeat(16);
  const kept = [`probe/${NOW - 1000}-${id}`, "probe/1-notes.txt"];
  for (const name of [`probe/1-${id}`, ...kept]) await store.put(name, Uint8Array.of(0));
  expect(await verdictOn(store)).toBe("safe");
  expect([...store.objects.keys()]).toEqual(kept);
});

it("accepts a store in which the first read of every object fails", async () => {
  const store = storeOf("atomic");
  const seen = new Set<string>();
  const get = async (name: string) => {
    if (seen.has(name)) return store.get(name);
    seen.add(name);
    throw new RingletError("BUCKET_UNAVAILABLE", "lost reply");
  };
  expect(await verdictOn({ ...store, get })).toBe("safe");
});
