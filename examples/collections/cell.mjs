// A Cell holds one value that all nodes share. The same code works in a cluster.
import { defineCell } from "ringlet/collections";
import { createNode } from "ringlet/node";

const config = defineCell({ name: "config", type: "config@1" });

const node = await createNode({ listen: { host: "127.0.0.1", port: 0 } });
try {
  const cell = await config.writer(node);
  const { version } = await cell.set({ retries: 3 });
  console.log(cell.value, "was set at version", version);

  // The first call succeeds. The second fails, and returns the actual value.
  console.log(await cell.compareAndSet({ retries: 3 }, { retries: 4 }));
  console.log(await cell.compareAndSet({ retries: 3 }, { retries: 9 }));

  // update() retries the compare-and-set until it succeeds.
  await cell.update((current) => ({ ...current, timeoutMs: 500 }));

  const reader = await config.reader(node);
  for await (const { value } of reader) {
    console.log("now", value);
    if (value === undefined) break;
    await cell.clear();
  }
} finally {
  await node.close();
}
