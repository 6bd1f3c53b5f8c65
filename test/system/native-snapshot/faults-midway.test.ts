/** Faults that begin in the middle of an export or an import are not lost. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, vi } from "vitest";
import { RingletError } from "../../../src/base/errors.ts";
import { REQUEST_KIND } from "../../../src/cluster/ring-api.ts";
import { TablePages } from "../../../src/store/replication/table-pages.ts";
import { places } from "../helpers/cluster-harness.ts";
import { ask, exported, importTo, range, startNode, startRing } from "./import-rig.ts";

// One key is one batch. A further batch would also ask the replica to copy.
it("a replica whose part of an import fails is asked to copy it", async () => {
  const source = await startNode();
  await ask(source, "SET", "key", "value");
  const [path, ring] = [await exported(source), await startRing(places(3))];
  const own = ring.node(0).served.node.ring!;
  const [request, failing] = [
    own.request.bind(own),
    ring.node(2).served.node.ring!.topology.self.index,
  ];
  vi.spyOn(own, "request").mockImplementation((member, kind, ...rest) =>
    kind === REQUEST_KIND.importRecords && member.index === failing
      ? Promise.reject(new RingletError("DEADLINE", "it has not answered"))
      : request(member, kind, ...rest),
  );
  const brought = vi.spyOn(own, "brought");
  await importTo(ring.node(0), path);
  expect(brought).toHaveBeenCalled();
});

it("an export fails if its member loses its data while it is read", async () => {
  const ring = await startRing(places(3));
  await ask(ring.node(0), "MSET", ...range(50).flatMap((i) => [`k${i}`, i]));
  const { node } = ring.node(0).served;
  const { readStep } = TablePages.prototype;
  let isFenced = false;
  vi.spyOn(node.ring!, "isFenced", "get").mockImplementation(() => isFenced);
  vi.spyOn(TablePages.prototype, "readStep").mockImplementation(function (
    this: TablePages,
    ...args
  ) {
    isFenced = true;
    return readStep.apply(this, args);
  });
  await expect(exported(ring.node(0))).rejects.toThrow("ENTROPY_INCOMPLETE");
});

it("a command import fails if the target evicts its keys, also while clients are active", async () => {
  const source = await startNode({ entropyFormat: "commands" });
  for (const i of range(300)) await ask(source, "SET", `k${i}`, "v".repeat(10_000));
  const [path, target] = [await exported(source), await startNode()];
  await ask(target, "CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxmemory", "8mb");
  let isImporting = true;
  const client = (async () => {
    for (let i = 0; isImporting; i++) {
      const isFilled = Number(await ask(target, "DBSIZE")) >= 100;
      if (isFilled)
        await ask(
          target,
          "MSET",
          ...range(100).flatMap((k) => [`own${i}:${k}`, "v".repeat(50_000)]),
        );
      await sleep(0);
    }
  })();
  const outcome = await importTo(target, path).catch(String);
  isImporting = false;
  await client;
  expect(outcome).toContain("the node has evicted keys");
});
