// Runs a node inside the application. Redis clients can connect to the same node.
import { createNode } from "ringlet/node";

const node = await createNode({ listen: "127.0.0.1:0", as: "plain" }); // port 0 picks a free port
try {
  await node.set("greeting", "hello", { expiresInMs: 60_000 });
  console.log(await node.get("greeting"), "from port", node.address.port);
} finally {
  await node.close();
}
