/** Finds the keys in which an offline page differs from the server, by comparing digests. */
import { latin1 } from "../../base/latin1.ts";
import type { Runtime } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";
import { decodeDigests, digestOf, encodeDigests, sizeOf } from "../../store/changes/key-digests.ts";
import { MAX_PAGE_KEYS, SYNC_ERROR } from "../../store/changes/sync-protocol.ts";
import { CommandError } from "../../store/command.ts";
import type { Entry } from "../../store/database.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { Slicer } from "../../store/slices/slicer.ts";
import type { Steps } from "../../store/slices/steps.ts";

/** The keys that a receiver holds. */
export interface FeedShare {
  readonly database: number;
  /** One character per byte. */
  readonly prefixes: readonly string[];
  /** The limit for the memory of all keys under the prefixes. */
  readonly maxBytes: number;
}

/** All scans share the node's slicer, so that many pages that reconnect do not delay other clients. */
export interface ScanHost {
  readonly runtime: Runtime;
  readonly slicer: Slicer;
}

export interface Differences {
  /** The names of the keys that are missing or outdated in the page, as latin1 strings. */
  readonly keys: string[];
  /** The concatenated digests of the page that match no key. */
  readonly obsolete: Uint8Array;
}

/** How long to wait for a script whose writes are not final yet, in ms. */
const HELD_MS = 10;
/** The work of one step of the scan, in bytes that are hashed. A visited key counts as 256. */
const STEP_WORK = 64 * 1024;
const KEY_WORK = 256;

/**
 * Scans the database in time slices. Keys that change meanwhile may be missed, so the caller must
 * already follow the changes. The scan ends early once `isWanted` returns false. Rejects with
 * CommandError TOOLARGE.
 */
export async function findDifferences(
  { runtime, slicer }: ScanHost,
  store: EmbeddedStore,
  share: FeedShare,
  digests: Uint8Array,
  isWanted: () => boolean,
): Promise<Differences> {
  const unmatched = new Set(decodeDigests(digests));
  const database = store.databases[share.database]!;
  const keys: string[] = [];
  const total = { keys: 0, bytes: 0 };

  /** Compares one entry, and returns the work that this took. */
  const visit = (entry: Entry): number => {
    const key = latin1(database.keyView(entry));
    if (!share.prefixes.some((prefix) => key.startsWith(prefix))) return KEY_WORK;
    const bytes = sizeOf(database, entry);
    total.bytes += bytes;
    if (++total.keys > MAX_PAGE_KEYS) throw tooLarge(`${MAX_PAGE_KEYS} keys`);
    if (total.bytes > share.maxBytes) throw tooLarge(`${share.maxBytes} bytes`);
    if (unmatched.size === 0 || !unmatched.delete(digestOf(store, entry))) keys.push(key);
    return KEY_WORK + bytes;
  };

  const isHeld = () => store.changes.isHeld;

  function* scan(): Steps {
    for (let cursor = 0; isWanted(); yield) {
      if (isHeld()) continue;
      for (let work = 0; work < STEP_WORK; work += KEY_WORK) {
        const { entries, next } = database.walk(cursor);
        for (const entry of entries) work += visit(entry);
        if (next === 0) return;
        cursor = next;
      }
    }
  }

  const steps = scan();
  while (!(await slicer.next(steps, isHeld))) {
    if (isHeld()) await sleep(runtime, HELD_MS);
  }
  return { keys, obsolete: encodeDigests([...unmatched]) };
}

const tooLarge = (limit: string): CommandError =>
  new CommandError(
    `${SYNC_ERROR.tooLarge} the keys under the page's prefixes exceed its limit of ${limit}; no key was sent. Use narrower prefixes, or raise the page's limit`,
  );
