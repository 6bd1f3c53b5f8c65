// A Set holds distinct values.
import { defineSet } from "ringlet/collections";
import { createNode } from "ringlet/node";

const features = defineSet({ name: "features", type: "name@1" });

const node = await createNode({ listen: { host: "127.0.0.1", port: 0 } });
try {
  const set = await features.writer(node);
  set.subscribe(() => console.log("now", [...set]));
  await set.addAll(["search", "export"]);
  console.log((await set.add("search")).added);
  await set.delete("export");
  console.log(set.has("search"), set.isSubsetOf(new Set(["search", "import"])));
} finally {
  await node.close();
}
