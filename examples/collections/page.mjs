// Opens a collection from an edge node, as a web page would.
import { defineMap } from "ringlet/collections";
import { createNode } from "ringlet/node";
import * as web from "ringlet/web";
import { WebSocket } from "ws";

const cursors = defineMap({ name: "cursors", type: "cursor@1" });

const free = { host: "127.0.0.1", port: 0 };
const member = await createNode({ listen: free, webListen: free });

// The code for the page starts here. In a browser, omit the WebSocket option.
const connect = `ws://127.0.0.1:${member.webAddress.port}`;
const node = await web.createNode({ role: "edge", connect, WebSocket });
try {
  const inPage = await cursors.writer(node);
  const changes = inPage.changes();
  await inPage.set("ada", { x: 3, y: 4 });
  console.log("in the page:", inPage.get("ada"));

  const onMember = await cursors.writer(member);
  await onMember.set("grace", { x: 1, y: 2 });
  for await (const { key, value } of changes) {
    console.log(key, "is at", value);
    if (key === "grace") break;
  }
} finally {
  await node.close();
  await member.close();
}
