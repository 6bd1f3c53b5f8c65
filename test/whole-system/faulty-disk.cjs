// Makes the disk of the process that loads this file slow or hung, while the file $DISK_FAULT_FILE
// exists. That file holds the delay of each sync in ms, or "syncs hang", or "writes hang".
const fs = require("node:fs");

const POLL_MS = 50;
const FILE = process.env.DISK_FAULT_FILE;
const STANDARD_ERROR = 2;
const { existsSync, readFileSync, writeSync } = fs;

function fault() {
  try {
    return existsSync(FILE) ? readFileSync(FILE, "utf8") : "";
  } catch {
    return "";
  }
}

/** Returns true while a sync that began at this time cannot complete. */
function isDelayed(began) {
  const state = fault();
  return state.endsWith("hang") || performance.now() - began < Number(state);
}

function blockWhile(condition) {
  while (condition()) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS);
}

for (const name of ["fsync", "fdatasync"]) {
  const [sync, syncAndWait] = [fs[name], fs[`${name}Sync`]];
  fs[name] = (file, done) => {
    const began = performance.now();
    const finish = (error) => (isDelayed(began) ? setTimeout(finish, POLL_MS, error) : done(error));
    sync(file, finish);
  };
  fs[`${name}Sync`] = (file) => {
    const began = performance.now();
    blockWhile(() => isDelayed(began));
    syncAndWait(file);
  };
}

fs.writeSync = (file, ...rest) => {
  blockWhile(() => file > STANDARD_ERROR && fault() === "writes hang");
  return writeSync(file, ...rest);
};

require("node:module").syncBuiltinESMExports();
