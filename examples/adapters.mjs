// Uses a node that has no TCP port through two ordinary clients, in memory.
import { Redis as Upstash } from "@upstash/redis";
import Redis from "ioredis";
import { ioredisOptions, upstashRequester } from "ringlet/adapters";
import { createNode } from "ringlet/node";

const node = await createNode({ listen: false });
const redis = new Redis(ioredisOptions(node));
const upstash = new Upstash(upstashRequester(node));

// A blocking command occupies its connection, so it gets one of its own.
const consumer = redis.duplicate();
const job = consumer.blpop("jobs", 0);
await redis.multi().incr("submitted").rpush("jobs", "resize").exec();
console.log(await job); // [ 'jobs', 'resize' ]

console.log(await upstash.get("submitted")); // 1

await node.close(); // This also ends the ioredis clients.
