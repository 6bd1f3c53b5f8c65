// Preloaded into a server. While the file "<pid>.compute" or "<pid>.wait" exists in BLOCK_FOLDER,
// the main thread computes, as in a long command, or waits, as for a hung disk. The file
// "<pid>.blocked" exists for as long.
const { existsSync, rmSync, writeFileSync } = require("node:fs");
const { join } = require("node:path");
const { isMainThread } = require("node:worker_threads");

const pathOf = (kind) => join(process.env.BLOCK_FOLDER, `${process.pid}.${kind}`);

function block() {
  if (!existsSync(pathOf("compute")) && !existsSync(pathOf("wait"))) return;
  writeFileSync(pathOf("blocked"), "");
  while (existsSync(pathOf("compute")));
  while (existsSync(pathOf("wait"))) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
  }
  rmSync(pathOf("blocked"));
}

if (isMainThread) {
  setInterval(block, 20).unref();
  writeFileSync(pathOf(process.send === undefined ? "server" : "member"), "");
}
