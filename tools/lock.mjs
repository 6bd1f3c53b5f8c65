// A lock file that recovers when its holder dies. Setup takes this lock, so that `npm start` and
// `npm test` running concurrently in one checkout do not install and build over each other.
import {
  linkSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { hostname } from "node:os";
import { dirname } from "node:path";

/** A lock older than this is stale regardless of its process id, because ids are reused. */
const staleAfterMs = 30 * 60_000;
const pollMs = 100;

/**
 * Acquires the lock and returns a function that releases it. If another process holds the lock,
 * calls `onWait(pid)` once and waits.
 */
export async function takeLock(file, onWait) {
  mkdirSync(dirname(file), { recursive: true });
  const mine = `${process.pid} ${hostname()}`;
  const draft = `${file}.${process.pid}`;
  writeFileSync(draft, mine);
  let told = false;
  try {
    while (!linkTo(draft, file)) {
      const holder = read(file);
      if (holder === undefined) continue;
      if (isStale(file, holder)) {
        breakLock(file, holder, draft);
        continue;
      }
      if (!told) onWait(holder.split(" ")[0]);
      told = true;
      await new Promise((resolve) => setTimeout(resolve, pollMs));
    }
  } finally {
    rmSync(draft, { force: true });
  }
  return () => {
    if (read(file) === mine) rmSync(file, { force: true });
  };
}

/**
 * Atomically creates `file` with its contents, so that an empty lock is never read. Returns false
 * if the file exists.
 */
function linkTo(draft, file) {
  try {
    linkSync(draft, file);
    return true;
  } catch (error) {
    if (error.code === "EEXIST") return false;
    throw error;
  }
}

function isStale(file, holder) {
  const [pid, host] = holder.split(" ");
  try {
    if (Date.now() - statSync(file).mtimeMs > staleAfterMs) return true;
    if (host !== hostname()) return false;
    process.kill(Number(pid), 0);
    return false;
  } catch (error) {
    return error.code === "ESRCH";
  }
}

/**
 * Removes the lock of a dead holder. If a live process has taken the lock in the meantime, restores
 * it.
 */
function breakLock(file, holder, draft) {
  const aside = `${draft}.stale`;
  try {
    renameSync(file, aside);
  } catch (error) {
    if (error.code === "ENOENT") return;
    throw error;
  }
  if (read(aside) !== holder) linkTo(aside, file);
  rmSync(aside, { force: true });
}

function read(file) {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    if (error.code === "ENOENT") return undefined;
    throw error;
  }
}
