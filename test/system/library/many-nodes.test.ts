// Tests that closed nodes leave nothing behind in a process that opens many of them.
import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";

const PROGRAM = `
import { setTimeout } from "node:timers/promises";
let compilations = 0;
WebAssembly.Module = new Proxy(WebAssembly.Module, {
  construct: (Module, args) => (compilations++, new Module(...args)),
});
const { createNode } = await import(${JSON.stringify(new URL("../../../dist/lib/node.js", import.meta.url))});
const stores = [];
async function use(sleepMs) {
  const node = await createNode({ listen: false });
  await node.set("key", "value", { expiresInMs: 86_400_000 });
  await node.execute(["EVAL", "return 1", 0]);
  await setTimeout(sleepMs);
  stores.push(new WeakRef(node.served.node.store));
  await node.close();
}
await use(0);
const first = compilations;
// Half of the nodes are asleep when they are closed.
await Promise.all(Array.from({ length: 20 }, (_, index) => use(index % 2 ? 500 : 0)));
const alive = () => stores.filter((store) => store.deref() !== undefined).length;
for (let round = 0; round < 100 && alive() > 1; round++) {
  await setTimeout(50);
  gc();
}
console.log(JSON.stringify({ compilations: compilations - first, alive: alive() }));
`;

test("further nodes compile no WebAssembly, and are garbage collected after close()", () => {
  const flags = ["--expose-gc", "--input-type=module", "--eval", PROGRAM];
  const { compilations, alive } = JSON.parse(
    execFileSync(process.execPath, flags, { encoding: "utf8" }),
  );
  expect(compilations).toBe(0);
  // V8's inline caches can refer to the objects that were used last.
  expect(alive).toBeLessThanOrEqual(1);
});
