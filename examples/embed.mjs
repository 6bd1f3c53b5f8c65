// Runs a node inside the application. Redis clients can connect to the same node.
import { createNode } from "ringlet/node";

const node = await createNode({ listen: { host: "127.0.0.1", port: 0 } }); // port 0 picks a free port
try {
  await node.set("greeting", "hello", { expiresInMs: 60_000 });
  const value = await node.get("greeting");
  console.log(new TextDecoder().decode(value), "from port", node.address.port);
} finally {
  await node.close();
}
