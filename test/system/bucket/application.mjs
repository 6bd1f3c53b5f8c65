// An application with a home, which never closes its node. Arguments: the bucket, and "exit" or "run".
import process from "node:process";
import { createNode } from "../../../dist/lib/node.js";

const [bucket, ending] = process.argv.slice(2);
const node = await createNode({ listen: false, bucket, bucketSync: "everysec" });
// The next upload is then a second away.
await node.set("first", "write");
await node.execute(["WAITAOF", 1, 0, 0]);
await node.set("last", "write");
if (ending === "exit") process.exit();
console.log("ready");
setInterval(() => node.get("last"), 1);
