// A Map holds values by key, and iterates in key order.
import { defineMap } from "ringlet/collections";
import { createNode } from "ringlet/node";

const stock = defineMap({ name: "stock", type: "count@1" });

const node = await createNode({ listen: { host: "127.0.0.1", port: 0 } });
try {
  const map = await stock.writer(node);
  const changes = map.changes({ prefix: "fruit/" });

  await map.setAll([
    ["fruit/apple", 3],
    ["fruit/pear", 5],
    ["tool/saw", 1],
  ]);
  // Five concurrent updates of the same key. None of them is lost.
  const sold = Array.from({ length: 5 }, () => map.update("fruit/pear", (left) => left - 1));
  console.log((await Promise.all(sold)).map(({ value }) => value));
  console.log([...map]);
  console.log(await map.delete("fruit/apple"));

  for await (const { type, key, value } of changes) {
    if (type === "delete" || value === 0) console.log(type, key, value);
    if (type === "delete") break;
  }
} finally {
  await node.close();
}
