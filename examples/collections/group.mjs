// Places two collections in their own Raft group.
import { defineCell, defineMap } from "ringlet/collections";
import { createNode } from "ringlet/node";

const orders = { name: "orders", voters: 5, maxCommandBytes: 8 * 1024 ** 2 };
const prices = defineMap({ name: "prices", type: "cents@1", group: orders });
const shop = defineCell({ name: "shop", type: "shop@1", group: orders });

const node = await createNode({ listen: { host: "127.0.0.1", port: 0 } });
try {
  const [map, cell] = await Promise.all([prices.writer(node), shop.writer(node)]);
  await Promise.all([map.set("tea", 350), cell.set({ isOpen: true })]);
  console.log(map.get("tea"), cell.value);
  console.log("same group:", map.groupId === cell.groupId, map.groupId);
} finally {
  await node.close();
}
