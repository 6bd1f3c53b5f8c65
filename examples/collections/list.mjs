// A List holds ordered values. Here it is a waiting line that several desks serve.
import { defineList } from "ringlet/collections";
import { createNode } from "ringlet/node";

const line = defineList({ name: "line", type: "name@1" });

const node = await createNode({ listen: { host: "127.0.0.1", port: 0 } });
try {
  const list = await line.writer(node);
  await list.pushAll(["ada", "grace", "edsger"]);
  await list.insert(1, "alan");

  // Concurrent calls to shift() never return the same item.
  const called = await Promise.all([list.shift(), list.shift()]);
  console.log(called.map(({ value }) => value));

  // Remove the first item only if it is still the expected one.
  console.log(await list.remove(0, { expect: "edsger" }));
  console.log([...list]);
} finally {
  await node.close();
}
