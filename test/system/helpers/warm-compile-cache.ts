// Fills the folder NODE_COMPILE_CACHE with the code that most servers of the tests run. Node.js
// writes the cache when a process exits by itself, and the tests kill most of theirs.
import { places, startCluster } from "./cluster-harness.ts";

const cluster = await startCluster({ places: places(3), flags: ["--strict", "1"], keep: true });
try {
  await cluster.ready();
  const commands = [
    ["SET", "string", "1"],
    ["INCR", "string"],
    ["HSET", "hash", "field", "value"],
    ["RPUSH", "list", "element"],
    ["EVAL", "return redis.call('GET', KEYS[1])", "1", "string"],
    ["INFO"],
  ];
  for (const member of cluster.members)
    await member.send(...commands, ["SELECT", "1"], ...commands);
  for (const member of cluster.members) await member.stop();
} finally {
  await cluster.stop();
}
