// Shares the cluster-wide map over gossip JSON. One application receives the map, and another
// writes to it.
import { connect, createServer } from "node:net";
import { createNode } from "ringlet/node";

const frame = (message) => {
  const body = Buffer.from(JSON.stringify(message));
  const length = Buffer.alloc(4);
  length.writeUInt32BE(body.length);
  return Buffer.concat([length, body]);
};

const received = new Map();
const peer = createServer((socket) => {
  let bytes = Buffer.alloc(0);
  socket.on("data", (chunk) => {
    bytes = Buffer.concat([bytes, chunk]);
    while (bytes.length >= 4 && bytes.length >= 4 + bytes.readUInt32BE()) {
      const end = 4 + bytes.readUInt32BE();
      const { Gossip } = JSON.parse(bytes.toString("utf8", 4, end));
      if (Gossip !== undefined) received.set(Gossip.key, Gossip.value);
      bytes = bytes.subarray(end);
    }
  });
});
await new Promise((resolve) => peer.listen(0, "127.0.0.1", resolve));

const free = { host: "127.0.0.1", port: 0 };
const node = await createNode({ listen: free, gossipJsonListen: free, mapName: "node-1" });
node.map.addPeer({ port: peer.address().port });
node.map.set("build", 4711);

const writer = connect(node.gossipJsonAddress.port, "127.0.0.1");
writer.end(frame({ Gossip: { sender_id: "ci", key: "tested", value: 4711, version: Date.now() } }));

while (received.size < 2) await new Promise((resolve) => setTimeout(resolve, 50));
console.log("the node has", node.map.get("tested"));
console.log("the peer has", Object.fromEntries([...received].sort()));
await node.close();
peer.close();
