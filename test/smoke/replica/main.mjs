// Usage: main.mjs <url> <key> [password]
import { check } from "./check.mjs";

const [url, key, password] = process.argv.slice(2);
// Node.js 20 has no WebSocket class.
const WebSocket = globalThis.WebSocket ?? (await import("ws")).WebSocket;
console.log(await check({ url, password, WebSocket }, key));
