/**
 * Gives a data directory one owner, among processes, threads and containers of one machine.
 *
 * A candidate first listens on a Unix socket with a new name in the directory, and then connects to
 * all other such sockets. It becomes the owner only if no other socket has a listener. Of two
 * candidates, the later one always finds the earlier one, so at most one wins. The operating system
 * closes the socket when its process exits for any reason, and no name is ever taken over.
 */

import { createHash, randomBytes, randomInt } from "node:crypto";
import {
  chmodSync,
  closeSync,
  constants,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RingletError } from "../../../base/errors.ts";
import { removeSync } from "../files/busy-files.ts";
import { isOutOfDescriptors, isPresent } from "../files/file-errors.ts";
import { processWide } from "../process-wide.ts";
import { sleep } from "../real-time.ts";
import { closeServer, listenAt, type Probe, probe } from "./lock-socket.ts";
import { fitsSocket, withShortPath, withShortPathSync } from "./short-path.ts";

/** The methods other than release() serve LockGuard, and throw the errors of the file system. */
export interface DirectoryLock {
  release(): Promise<void>;
  /** Returns false if the socket that excludes other nodes has been deleted. */
  isHeld(): boolean;
  /** Returns true if the directory has the socket of another owner or candidate, or a stale one. */
  hasRival(): boolean;
  /**
   * Creates the deleted socket again. Resolves to false if there was another candidate. Rejects with
   * RingletError DATA_IN_USE if there is another owner.
   */
  renew(): Promise<boolean>;
  /** Creates the socket that excludes other nodes again at once, unless hasRival() is true. */
  renewAtOnce(): void;
}

type Release = () => unknown;

interface LockSocket {
  /** Undefined if there is no file that could be deleted. */
  readonly path: string | undefined;
  readonly release: Release;
}

const NO_SOCKET: LockSocket = { path: undefined, release: () => {} };
/** Writes call this every few ms. existsSync() costs a fraction of a stat, but hides the reason for a failure. */
const isDeleted = ({ path }: LockSocket): boolean =>
  path !== undefined && !existsSync(path) && !isPresent(path);

export const LOCK_NAME = /^\.lock-[0-9a-f]{7}$/;
/** The subdirectory that the supervisor of `--members` locks. Each member locks its own. */
export const SUPERVISOR_LOCK = ".supervisor";
const newLockName = () => `.lock-${randomBytes(4).toString("hex").slice(1)}`;
/** Competing candidates withdraw and retry after a random delay of up to this many ms. */
const MAX_PAUSE_MS = 100;
const MAX_ATTEMPTS = 100;
/** The locks that this thread holds or is taking. Each thread has its own set. */
const claims = () => processWide("directoryClaims", () => new Set<{ readonly real: string }>());

/** Locks a directory. Throws RingletError DATA_IN_USE or a file system error. */
export async function lockDirectory(directory: string): Promise<DirectoryLock> {
  const real = realpathSync(directory);
  const releases: Release[] = [];
  const release = async () => {
    while (releases.length !== 0) await releases.pop()!();
  };
  const claim = { real };
  claims().add(claim);
  releases.push(() => claims().delete(claim));
  let own = NO_SOCKET;
  /** The name of the socket with which renew() is competing. */
  let candidate: string | undefined;
  try {
    if (process.platform === "darwin") releases.push(lockWithFlock(directory));
    if (process.platform === "win32") {
      for (const spelling of new Set([real, trueSpellingOf(real)])) {
        releases.push(await lockWithPipe(directory, spelling));
      }
    } else {
      own = await lockWithSocket(directory, real);
      releases.push(() => own.release());
      await refuseEarlyRelease(directory, real);
    }
  } catch (error) {
    await release();
    throw error;
  }
  const hasRival = (ownName?: string) =>
    readdirSync(real).some(
      (name) => LOCK_NAME.test(name) && name !== candidate && name !== ownName,
    );
  return {
    release,
    isHeld: () => !isDeleted(own),
    hasRival,
    renewAtOnce() {
      const name = newLockName();
      const next = listenAtOnce(real, name);
      let unused = next;
      try {
        if (hasRival(name) || isDeleted(next)) return;
        chmodSync(join(real, name), 0o600);
        [unused, own] = [own, next];
      } finally {
        unused.release();
      }
    },
    async renew() {
      if (!isDeleted(own)) return true;
      const name = newLockName();
      candidate = name;
      const next = await withShortPath(real, name, (base) =>
        tryToLock(directory, real, base, name),
      );
      if (next === undefined) return false;
      const deleted = own;
      own = next;
      await deleted.release();
      return true;
    },
  };
}

/** Resolves to true if a running node holds the lock of a directory. Changes nothing. */
export async function isLocked(directory: string): Promise<boolean> {
  try {
    const real = realpathSync(directory);
    if ((await probe(fixedSocketPath(real))).state !== "absent") return true;
    const names = readdirSync(real).filter((name) => LOCK_NAME.test(name));
    const probes = names.map((name) => withShortPath(real, name, (at) => probe(join(at, name))));
    return (await Promise.all(probes)).some(isOwnersAnswer);
  } catch (error) {
    if (isOutOfDescriptors(error)) throw error;
    // The directory is gone, or belongs to another user.
    return false;
  }
}

/** Returns one path for all spellings that Windows accepts, such as C:\Data and c:\data. */
function trueSpellingOf(real: string): string {
  try {
    return realpathSync.native(real);
  } catch {
    // Some RAM disks cannot report it.
    return real;
  }
}

function lockWithSocket(directory: string, real: string): Promise<LockSocket> {
  return withShortPath(real, newLockName(), async (base) => {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const socket = await tryToLock(directory, real, base, newLockName());
      if (socket !== undefined) return socket;
      await sleep(randomInt(MAX_PAUSE_MS));
    }
    throw inUse(directory, { state: "silent" });
  });
}

/**
 * Makes one attempt to take the lock. Returns undefined if there was another candidate. `base` is a
 * path to the directory that is short enough for a socket.
 */
async function tryToLock(
  directory: string,
  real: string,
  base: string,
  name: string,
): Promise<LockSocket | undefined> {
  const path = join(real, name);
  let isOwner = false;
  const server = await listenAt(join(base, name), () => (isOwner ? String(process.pid) : ""));
  if (server === undefined) return undefined;
  const release = async () => {
    await closeServer(server);
    try {
      removeSync(path, { force: true });
    } catch {
      // A socket without a listener locks nothing, and the next owner removes it.
    }
  };
  try {
    const others = readdirSync(real).filter((other) => LOCK_NAME.test(other) && other !== name);
    const probes = await Promise.all(others.map((other) => probe(join(base, other))));
    const owner = probes.find(isOwnersAnswer);
    if (owner !== undefined) throw inUse(directory, owner);
    // An earlier owner may have removed this socket just before it began to listen.
    if (probes.some(({ state }) => state !== "absent") || !isPresent(path)) return undefined;
    chmodSync(path, 0o600);
    for (const stale of others) removeSync(join(real, stale), { force: true });
    isOwner = true;
    return { path, release };
  } finally {
    if (!isOwner) await release();
  }
}

/** Starts to listen as the owner. The socket exists on return, unless it could not be created. */
function listenAtOnce(real: string, name: string): LockSocket {
  const path = join(real, name);
  const listening = withShortPathSync(real, name, (base) =>
    listenAt(join(base, name), () => String(process.pid)).catch(() => undefined),
  );
  const remove = () => {
    try {
      removeSync(path, { force: true });
    } catch {
      // A socket without a listener locks nothing, and the next owner removes it.
    }
  };
  const release = async () => {
    // Until the server is closed, a starting node would take it for the owner.
    remove();
    const server = await listening;
    if (server !== undefined) await closeServer(server);
    remove();
  };
  return { path, release };
}

/** A candidate replies with an empty string. A listener that does not reply may be the owner. */
const isOwnersAnswer = (found: Probe): boolean =>
  found.state === "answered" ? found.text !== "" : found.state === "silent";

/** The open() flag that takes an exclusive flock on macOS. */
const O_EXLOCK = 0x20;

/**
 * Takes an additional flock on macOS. There, a stopped listener with a full backlog refuses
 * connections, so it looks as if it had exited.
 */
function lockWithFlock(directory: string): Release {
  try {
    const file = openSync(directory, constants.O_RDONLY | constants.O_NONBLOCK | O_EXLOCK);
    return () => closeSync(file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EAGAIN") throw inUse(directory);
    if (isOutOfDescriptors(error)) throw error;
    // The file system does not support flock.
    return () => {};
  }
}

/** Takes the lock on Windows, where a named pipe has only one listener. */
async function lockWithPipe(directory: string, real: string): Promise<Release> {
  const path = fixedSocketPath(real);
  const found = await probe(path);
  if (found.state !== "absent") throw inUse(directory, found);
  const server = await listenAt(path, () => String(process.pid));
  if (server === undefined) throw inUse(directory);
  return () => closeServer(server);
}

/**
 * Detects a running node of an early release, which locks only a socket with a fixed name. Its LMDB
 * database must not be converted under it.
 */
async function refuseEarlyRelease(directory: string, real: string): Promise<void> {
  const found = await probe(fixedSocketPath(real));
  if (found.state !== "absent") throw inUse(directory, found);
  const user = otherUserOfLmdb(real);
  if (user !== undefined) throw inUse(directory, { state: "answered", text: user });
  // Releases up to 0.9.0 leave this socket behind when they are killed.
  removeSync(join(real, FIXED_NAME), { force: true });
}

const FIXED_NAME = "owner.sock";
const MAX_FIXED_PATH_BYTES = 100;

function fixedSocketPath(real: string): string {
  const inside = join(real, FIXED_NAME);
  const name = `ringlet-${createHash("sha256").update(real).digest("hex").slice(0, 32)}`;
  if (process.platform === "win32") return `\\\\.\\pipe\\${name}`;
  if (Buffer.byteLength(inside) <= MAX_FIXED_PATH_BYTES) return inside;
  const temporary = join(tmpdir(), `${name}.sock`);
  return fitsSocket(temporary) ? temporary : join("/tmp", `${name}.sock`);
}

/**
 * Returns the ID of another process that has the directory's LMDB file open, where Linux reports
 * that. This finds an older release whose socket is in another temporary directory.
 */
function otherUserOfLmdb(real: string): string | undefined {
  try {
    const { dev, ino } = statSync(join(real, "ringlet.mdb-lock"), { bigint: true });
    const device = [(dev >> 8n) & 0xfffn, (dev & 0xffn) | ((dev >> 12n) & 0xfff00n)];
    const file = [...device.map((part) => part.toString(16).padStart(2, "0")), ino].join(":");
    const locks = readFileSync("/proc/locks", "latin1").matchAll(
      new RegExp(` (\\d+) ${file} `, "g"),
    );
    return Array.from(locks, ([, id]) => id).find((id) => id !== String(process.pid));
  } catch {
    return undefined;
  }
}

function inUse(directory: string, owner?: Probe): RingletError {
  const isKnown = owner?.state === "answered" && owner.text !== "";
  const who =
    owner?.state === "silent"
      ? "a node that does not answer (it is stopped or busy)"
      : `a running node${isKnown ? ` (process ${owner.text})` : ""}`;
  const hint = isKnown && owner.text === String(process.pid) ? hintForOwnProcess(directory) : "";
  return new RingletError(
    "DATA_IN_USE",
    `${directory} is in use by ${who}; nothing was changed. Stop that node, or give each node its own directory${hint}`,
  );
}

function hintForOwnProcess(directory: string): string {
  const real = realpathSync(directory);
  // One claim is that of the failing call.
  return [...claims()].filter((claim) => claim.real === real).length > 1
    ? ". The node runs in this process: if a development server reloads the module that creates it, use sharedNode() instead of createNode()"
    : ". The node runs in another thread of this process, or in a container with the same process ID. Threads cannot share a node object: start one node with the option listen, and connect the other threads to its URL";
}
