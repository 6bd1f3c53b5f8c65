// The baseline of the HTTP benchmark: node:http with a Map. Its argument is the port.

import { createServer } from "node:http";

const values = new Map<string, string>();

createServer((request, response) => {
  const [, command, key = "", value = ""] = request.url!.split("/");
  if (command === "set") values.set(key, value);
  response.setHeader("content-type", "application/json");
  response.end(JSON.stringify({ result: command === "set" ? "OK" : (values.get(key) ?? null) }));
}).listen(Number(process.argv[2]), "127.0.0.1");
