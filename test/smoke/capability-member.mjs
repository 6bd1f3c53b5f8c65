// A member that advertises a capability. It runs on Node.js, Deno or Bun until it is stopped.
import { createNode } from "ringlet";

const [port, seeds, peerTransport] = process.argv.slice(2);
await createNode({
  data: false,
  listen: "127.0.0.1:0",
  peerTransport,
  cluster: { rack: "rack2", tokens: "0", listen: { port: Number(port) }, seeds },
  // With two racks, there is no default level.
  readConsistency: "dc_one",
  writeConsistency: "dc_one",
  capabilities: [{ name: "colour", supportedValues: ["red", "green", "blue"] }],
});
