// Runs a node inside the application, and talks to it with an ordinary Redis client.
import Redis from "ioredis";
import { createNode } from "ringlet/node";

const node = await createNode({ listen: "127.0.0.1:0" }); // Port 0 picks a free port.
const redis = new Redis(node.url);

await redis.zadd("board", 10, "ada", 7, "grace");
console.log(await redis.zrevrange("board", 0, -1)); // [ 'ada', 'grace' ]

await redis.quit();
await node.close();
