// A shared to-do list that works offline. This process runs a standalone node, serves the page and
// issues tickets.
// Usage: node examples/offline-todo/server.mjs [--port 8080] [--node-port 8104] [--data folder]
import { createHmac, randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { extname, join } from "node:path";
import { parseArgs } from "node:util";
import { createNode } from "ringlet/node";

const { values: flags } = parseArgs({
  options: {
    port: { type: "string", default: "8080" },
    "node-port": { type: "string", default: "8104" },
    data: { type: "string", default: ".ringlet/offline-todo" },
  },
});

// Everybody edits tasks, but only Ada may rename the list. The node enforces this.
const TASKS = ["todo:tasks", "todo:done", "todo:points"];
const WRITABLE = new Map([
  ["Ada", [...TASKS, "todo:title"]],
  ["Grace", TASKS],
  ["Joan", TASKS],
]);

const secret = randomBytes(32).toString("hex");
const secretFile = join(flags.data, "ticket-secret");
mkdirSync(flags.data, { recursive: true });
writeFileSync(secretFile, secret, { mode: 0o600 });

/** Signs a ticket (JWT) that is valid for one hour. Any JWT library can do the same. */
function ticketFor(user) {
  const encode = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");
  const ringlet = { read: ["todo:*"], write: WRITABLE.get(user) };
  const claims = { sub: user, exp: Math.floor(Date.now() / 1000) + 3600, ringlet };
  const text = `${encode({ alg: "HS256" })}.${encode(claims)}`;
  return `${text}.${createHmac("sha256", secret).update(text).digest("base64url")}`;
}

const node = await createNode({
  listen: false,
  webListen: { host: "127.0.0.1", port: Number(flags["node-port"]) },
  webOrigins: `http://localhost:${flags.port},http://127.0.0.1:${flags.port}`,
  ticketKeys: secretFile,
  data: join(flags.data, "node"),
});

const TYPES = { ".html": "text/html", ".css": "text/css", ".js": "text/javascript" };
const folder = new URL("public/", import.meta.url);
const files = new Map([
  ...readdirSync(folder).map((name) => [`/${name}`, readFileSync(new URL(name, folder))]),
  ["/ringlet-offline.js", readFileSync(new URL(import.meta.resolve("ringlet/offline")))],
  ["/config.js", `export const connect = "ws://127.0.0.1:${node.webAddress.port}";`],
]);

const server = createServer((request, response) => {
  const [path, query] = request.url.split("?");
  const send = (status, type, body) =>
    response.writeHead(status, { "content-type": `${type}; charset=utf-8` }).end(body);
  if (path === "/ticket") {
    // A real application takes the user from its login session.
    const user = new URLSearchParams(query).get("user");
    if (WRITABLE.has(user)) send(200, "text/plain", ticketFor(user));
    else send(403, "text/plain", "unknown user");
    return;
  }
  const name = path === "/" ? "/index.html" : path;
  if (files.has(name)) send(200, TYPES[extname(name)], files.get(name));
  else send(404, "text/plain", "not found");
});

try {
  await once(server.listen(Number(flags.port), "127.0.0.1"), "listening");
} catch (error) {
  console.error(`${error.message}. Choose another port with --port.`);
  await node.close();
  process.exit(1);
}
console.log(`Open http://localhost:${flags.port}/?user=Ada and, in a second window, ?user=Grace`);

for (const signal of ["SIGINT", "SIGTERM"]) {
  process.once(signal, () => node.close().then(() => process.exit()));
}
