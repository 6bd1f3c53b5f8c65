// Writes to a home at each URL in its arguments, and prints "ok" or the error, after any warnings.
import process from "node:process";
import { createNode } from "../../../dist/lib/node.js";

const warn = (message, fields) => console.log(fields?.reason ?? message);
const log = { debug() {}, info() {}, warn, error() {} };
for (const bucket of process.argv.slice(2)) {
  try {
    const node = await createNode({
      listen: false,
      bucket,
      log,
      signal: AbortSignal.timeout(30_000),
    });
    await node.set("key", "value");
    await node.close();
    console.log("ok");
  } catch (error) {
    console.log(error.code, error.message);
  }
}
