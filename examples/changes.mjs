// Keeps a local copy of some keys up to date with a change stream.
import { createNode } from "ringlet/node";

const node = await createNode({ listen: { host: "127.0.0.1", port: 0 } });
const text = (bytes) => new TextDecoder().decode(bytes);
const prices = new Map();

/** Reloads all prices. Called when the stream starts, and whenever it may have missed changes. */
async function readAll() {
  prices.clear();
  for (const key of await node.execute(["KEYS", "price:*"])) {
    prices.set(text(key), text(await node.get(key)));
  }
}

await node.set("price:tea", "3");
for await (const change of node.changes({ prefix: "price:", values: true })) {
  if (change.kind === "resync" || change.kind === "flushed") {
    await readAll();
    await node.set("price:coffee", "4"); // these writes could come from any client or node
    await node.del("price:tea");
  } else if (change.kind === "set") prices.set(text(change.key), text(change.value));
  else prices.delete(text(change.key)); // deleted or expired
  console.log(change.kind, prices);
  if (change.kind === "deleted") break;
}
await node.close();
