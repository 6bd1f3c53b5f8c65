// Preloaded into a node to fail its calls of node:fs below the directory FAULT_ROOT. The file
// FAULT_RULE has the current Fault (see machines.ts), and is read before each call. Events are
// appended to the file FAULT_EVENTS.
const fs = require("node:fs");
const { syncBuiltinESMExports } = require("node:module");
const { constants } = require("node:os");

const { FAULT_ROOT, FAULT_RULE, FAULT_EVENTS } = process.env;
const real = { ...fs };
const ruleFile = real.openSync(FAULT_RULE, "r");
const eventsFile = real.openSync(FAULT_EVENTS, "a");
const report = (line) => real.writeSync(eventsFile, `${line}\n`);

/** The open files by descriptor. */
const files = new Map();
const buffer = Buffer.alloc(1024);
let rule = {};
let ruleAt = 0;
let calls = 0;

/** Each rule is a line that the test appends. */
function readRule() {
  for (;;) {
    const text = buffer.toString("latin1", 0, real.readSync(ruleFile, buffer, 0, 1024, ruleAt));
    const end = text.indexOf("\n");
    if (end === -1) return;
    rule = JSON.parse(text.slice(0, end));
    ruleAt += end + 1;
    calls = 0;
  }
}

/** Returns the error with which a call must fail, if any. `target` is a path or a descriptor. */
function errorOf(kind, target) {
  const file = files.get(target);
  const path = file?.path ?? String(target);
  if (!path.startsWith(FAULT_ROOT)) return undefined;
  if (kind === "sync" && file.hasFailedSync) report(`repeated sync ${path}`);
  readRule();
  const { kinds = [], code, skip = 0, isOnce } = rule;
  if (!kinds.includes(kind) || calls++ < skip || (isOnce && calls > skip + 1)) return undefined;
  if (kind === "sync") file.hasFailedSync = true;
  report(`hit ${kind} ${path}`);
  const fields = { code, errno: -constants.errno[code], syscall: kind, path };
  return Object.assign(new Error(`${code}: injected, ${kind} '${path}'`), fields);
}

function check(kind, target) {
  const error = errorOf(kind, target);
  if (error !== undefined) throw error;
}

const FUNCTIONS = {
  open: ["open", "readFile", "writeFile"],
  read: ["read", "readFile"],
  write: ["writeFile"],
  sync: ["fsync", "fdatasync"],
  rename: ["rename", "link"],
  unlink: ["rm", "unlink"],
  readdir: ["readdir", "opendir"],
  stat: ["stat", "lstat", "statfs"],
};

fs.openSync = (path, ...rest) => {
  const file = real.openSync(path, ...rest);
  files.set(file, { path: String(path) });
  return file;
};
for (const name of ["close", "closeSync"]) {
  fs[name] = (file, ...rest) => {
    files.delete(file);
    return real[name](file, ...rest);
  };
}
fs.writeSync = (file, bytes, offset, length, position) => {
  const error = errorOf("write", file);
  if (error === undefined) return real.writeSync(file, bytes, offset, length, position);
  // A failing write may have stored a part of its bytes.
  if (typeof length === "number") real.writeSync(file, bytes, offset, length >> 1, position);
  throw error;
};
fs.existsSync = (path) => errorOf("stat", path) === undefined && real.existsSync(path);
for (const name of FUNCTIONS.sync) {
  fs[name] = (file, done) => {
    const error = errorOf("sync", file);
    real[name](file, (own) => done(error ?? own));
  };
}

const { open } = fs.promises;
fs.promises.open = async (path, ...rest) => {
  const handle = await open(path, ...rest);
  const key = {};
  files.set(key, { path: String(path) });
  handle.once("close", () => files.delete(key));
  for (const [name, kind] of Object.entries({ writeFile: "write", sync: "sync" })) {
    const call = handle[name].bind(handle);
    handle[name] = async (...args) => {
      check(kind, key);
      return call(...args);
    };
  }
  return handle;
};

for (const [kind, names] of Object.entries(FUNCTIONS)) {
  for (const name of names) {
    const [blocking, promised] = [fs[`${name}Sync`], fs.promises[name]];
    fs[`${name}Sync`] = (...args) => {
      check(kind, args[0]);
      return blocking(...args);
    };
    if (promised === undefined) continue;
    fs.promises[name] = async (...args) => {
      check(kind, args[0]);
      return promised(...args);
    };
  }
}
syncBuiltinESMExports();
