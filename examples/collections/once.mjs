// A Once can be set only once. Here it decides who runs a database migration.
import { defineOnce } from "ringlet/collections";
import { createNode } from "ringlet/node";

const migration = defineOnce({ name: "migration/42", type: "name@1" });

const node = await createNode({ listen: { host: "127.0.0.1", port: 0 } });
try {
  const once = await migration.writer(node);
  const waiting = once.value({ signal: AbortSignal.timeout(5000) });
  const results = await Promise.all(["ada", "grace"].map((name) => once.set(name)));
  console.log(
    "won:",
    results.map(({ won }) => won),
  );
  console.log("decided value:", await waiting);
} finally {
  await node.close();
}
