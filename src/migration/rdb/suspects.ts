// Decides why keys that an import has written do not match the file. A key is excused only if it has
// expired, or if other clients were writing and the same value arrives intact under another name.

import { stringOf } from "../../codec/resp-value.ts";
import {
  decodeDigest,
  hasExpiredBy,
  isSameKey,
  type KeyDigest,
  type StoredDigest,
} from "../../digest/key-digest.ts";
import type { Verification } from "../../digest/verification.ts";
import { sleep } from "../../runtime/web/turns.ts";
import { errorOf, itemsOf } from "../../snapshot/commands/reply-values.ts";
import type { KeyBoundary } from "./key-reader.ts";
import type { NodeConnection } from "./node-connection.ts";

export interface Suspect {
  readonly database: number;
  readonly key: Uint8Array;
  /** A position before the key in the file, or undefined for its start. */
  readonly from: KeyBoundary | undefined;
  readonly expected: KeyDigest;
  /** The first reading: null for a missing key, and undefined if the node did not answer it. */
  readonly first: StoredDigest | null | undefined;
  /** The newest stamp of the verified keys that were written and read together with the key. */
  readonly newestStamp: bigint | undefined;
}

/** Resolves to the suspects that `isExcusable` accepts, and whose values arrive intact. */
export type Trial = (
  suspects: readonly Suspect[],
  isExcusable: (suspect: Suspect, kind: string) => boolean,
) => Promise<ReadonlySet<Suspect>>;

/** The types that a blocked client changes as soon as they are written. */
const AWAITED_KINDS: ReadonlySet<string> = new Set(["list", "zset", "stream"]);

/** The time that replicas get to catch up before a second reading, in ms. */
const PAUSE_MS = 200;
const READ_ATTEMPTS = 3;
const READ_KEYS = 1000;
/** How far the clocks of members may differ, in ms. */
const SKEW_MS = 2000;
const STAMP_COUNTER_BITS = 16n;
const ANY_ERROR = /^/;

/** The activity counters of a node, from INFO. They are NaN if INFO is not permitted. */
interface Activity {
  readonly commands: number;
  readonly changes: number;
  readonly blocked: number;
  readonly isMember: boolean;
  /** The node's time in ms since the epoch. */
  readonly now: number;
  /** The value of NodeConnection.sent after these commands. */
  readonly sent: number;
}

async function activityOf(node: NodeConnection): Promise<Activity> {
  const [time, info] = [await node.probe("TIME"), stringOf(await node.probe("INFO", "everything"))];
  const number = (name: string) => Number(new RegExp(`^${name}:(\\d+)`, "m").exec(info)?.[1]);
  const [seconds, microseconds] = itemsOf(time).map((item) => Number(stringOf(item)));
  return {
    commands: number("total_commands_processed"),
    changes: number("rdb_changes_since_last_save"),
    blocked: number("blocked_clients"),
    isMember: number("ring_enabled") === 1,
    now: seconds === undefined ? Date.now() : seconds * 1000 + microseconds! / 1000,
    sent: node.sent,
  };
}

/** Examines the suspects of one node. */
export class Suspects {
  readonly list: Suspect[] = [];
  /** True once the node has failed to read digests. */
  isUnreadable = false;
  readonly #node: NodeConnection;
  readonly #verification: Verification;
  readonly #start: Activity;
  #hasOtherWriters = false;

  private constructor(node: NodeConnection, verification: Verification, start: Activity) {
    this.#node = node;
    this.#verification = verification;
    this.#start = start;
  }

  /** Must be called before the first write. */
  static async watch(node: NodeConnection, verification: Verification): Promise<Suspects> {
    return new Suspects(node, verification, await activityOf(node));
  }

  /** Counts all suspects in the verification. The connection must be idle, and changes its database. */
  async settle(trial: Trial): Promise<void> {
    const suspects = this.list.splice(0);
    if (suspects.length === 0) return;
    const verification = this.#verification;
    if (this.isUnreadable) return verification.skip("unreadable", suspects.length);
    const before = await activityOf(this.#node);
    await sleep(PAUSE_MS);
    const readings = await this.#readAgain(suspects);
    const after = await activityOf(this.#node);
    this.#hasOtherWriters ||= after.changes !== before.changes || this.#hadOtherClients(after);
    const open = new Map<Suspect, StoredDigest | null>();
    for (const suspect of suspects) {
      const { expected, first } = suspect;
      const found = readings.get(suspect);
      if (found === undefined) verification.skip("unreadable");
      else if (found !== null && isSameKey(found, expected)) verification.verified++;
      else if (hasExpiredBy(expected, after.now + SKEW_MS)) verification.skip("expired");
      else if (found !== null && this.#isOlderThanImport(found)) this.#fail(suspect, found);
      else {
        open.set(suspect, found);
        this.#hasOtherWriters ||= first !== undefined && first?.stamp !== found?.stamp;
      }
    }
    const isExcusable = (suspect: Suspect, kind: string) =>
      this.#hasOtherWriters || mayBeOfOtherMember(suspect, kind, open.get(suspect)!);
    const isTried = this.#hasOtherWriters || after.isMember;
    const intact = await trial(isTried ? [...open.keys()] : [], isExcusable);
    for (const [suspect, found] of open) {
      if (intact.has(suspect)) verification.skip("superseded");
      else this.#fail(suspect, found);
    }
  }

  /** True if the node has run commands of other clients since the start, or does not say. */
  #hadOtherClients({ commands, sent }: Activity): boolean {
    const start = this.#start;
    return start.blocked > 0 || !(commands - start.commands <= sent - start.sent);
  }

  #isOlderThanImport({ stamp }: StoredDigest): boolean {
    return stamp >> STAMP_COUNTER_BITS < this.#start.now - SKEW_MS;
  }

  #fail({ database, key }: Suspect, found: StoredDigest | null): void {
    this.#verification.differs(database, key, found === null ? "missing" : "different");
  }

  /** Returns the digests of the suspects that the node answers for, with null for missing keys. */
  async #readAgain(suspects: readonly Suspect[]): Promise<Map<Suspect, StoredDigest | null>> {
    const readings = new Map<Suspect, StoredDigest | null>();
    for (const database of new Set(suspects.map((suspect) => suspect.database))) {
      await this.#node.require("SELECT", database);
      const unread = suspects.filter((suspect) => suspect.database === database);
      while (unread.length > 0 && !this.isUnreadable) {
        const some = unread.splice(0, READ_KEYS);
        const digests = await readDigests(
          this.#node,
          some.map(({ key }) => key),
        );
        this.isUnreadable = digests === undefined;
        for (const [at, digest] of digests?.entries() ?? []) readings.set(some[at]!, digest);
      }
    }
    return readings;
  }
}

/** Returns true if a client of another member could have made the only write that changed a key. */
function mayBeOfOtherMember(suspect: Suspect, kind: string, found: StoredDigest | null): boolean {
  if (AWAITED_KINDS.has(kind)) return true;
  const { newestStamp } = suspect;
  if (found === null || newestStamp === undefined) return false;
  // The last key that the import wrote has the newest stamp too, but in the same millisecond.
  return found.stamp >> STAMP_COUNTER_BITS > newestStamp >> STAMP_COUNTER_BITS;
}

/** Resolves to undefined if the node cannot read the keys, as a ring without a quorum. */
export async function readDigests(
  node: NodeConnection,
  keys: readonly Uint8Array[],
): Promise<(StoredDigest | null)[] | undefined> {
  for (let attempt = 0; attempt < READ_ATTEMPTS; attempt++) {
    if (attempt > 0) await sleep(PAUSE_MS);
    const reply = await node.allowing(ANY_ERROR, "MDIGEST", ...keys);
    if (errorOf(reply) !== undefined) continue;
    return itemsOf(reply).map((item) => (item.type === "bulk" ? decodeDigest(item.bytes) : null));
  }
  return undefined;
}
