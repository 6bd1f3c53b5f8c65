// A client on Deno that reads a leaderboard from its own replica.
// Usage: npx ringlet dev --web-port 8122, then: deno run --allow-net deno-replica.mjs
import { replica } from "ringlet/replica";
import { createClient } from "ringlet/web";

const url = ["ws://127.0.0.1:8122", "ws://127.0.0.1:8123", "ws://127.0.0.1:8124"];
const db = createClient({ url, as: "text", replica: replica({ prefixes: ["game:"] }) });
await db.replica.ready;
await db.execute(["ZINCRBY", "game:top", 1, "ada"]); // runs in the cluster
console.log(await db.execute(["ZRANGE", "game:top", 0, 9]), db.replica.localReads); // [ "ada" ] 1
await db.close();
