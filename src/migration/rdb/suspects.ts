// Decides why keys that an import has written do not match the file. A key is excused only if it has
// expired, or if another client may have written it and the same value arrives intact under another name.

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
import { type OtherClients, watchOtherClients } from "./other-clients.ts";
import type { Neighbours, StampRules } from "./own-writes.ts";

export interface Suspect {
  readonly database: number;
  readonly key: Uint8Array;
  /** A position before the key in the file, or undefined for its start. */
  readonly from: KeyBoundary | undefined;
  readonly expected: KeyDigest;
  readonly neighbours: Neighbours;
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

/** Resolves to the node's time in ms since the epoch. */
async function timeOf(node: NodeConnection): Promise<number> {
  const [seconds, microseconds] = itemsOf(await node.probe("TIME"))
    .map(stringOf)
    .map(Number);
  return seconds === undefined ? Date.now() : seconds * 1000 + microseconds! / 1000;
}

/** Examines the suspects of one node. */
export class Suspects {
  readonly list: Suspect[] = [];
  /** True once the node has failed to read digests. */
  isUnreadable = false;
  readonly #node: NodeConnection;
  readonly #verification: Verification;
  readonly #rules: StampRules;
  readonly #startMs: number;
  readonly #otherClients: () => Promise<OtherClients>;

  private constructor(
    node: NodeConnection,
    verification: Verification,
    rules: StampRules,
    startMs: number,
    otherClients: () => Promise<OtherClients>,
  ) {
    this.#node = node;
    this.#verification = verification;
    this.#rules = rules;
    this.#startMs = startMs;
    this.#otherClients = otherClients;
  }

  /** Must be called before the first write. */
  static async watch(
    node: NodeConnection,
    verification: Verification,
    rules: StampRules,
  ): Promise<Suspects> {
    const startMs = await timeOf(node);
    return new Suspects(node, verification, rules, startMs, await watchOtherClients(node));
  }

  /** Counts all suspects in the verification. The connection must be idle, and changes its database. */
  async settle(trial: Trial): Promise<void> {
    const suspects = this.list.splice(0);
    if (suspects.length === 0) return;
    const verification = this.#verification;
    if (this.isUnreadable) return verification.skip("unreadable", suspects.length);
    await sleep(PAUSE_MS);
    const readings = await this.#readAgain(suspects);
    const nowMs = await timeOf(this.#node);
    const open = new Map<Suspect, StoredDigest | null>();
    for (const suspect of suspects) {
      const { expected } = suspect;
      const found = readings.get(suspect);
      if (found === undefined) verification.skip("unreadable");
      else if (found !== null && isSameKey(found, expected)) verification.verified++;
      else if (hasExpiredBy(expected, nowMs + SKEW_MS)) verification.skip("expired");
      else if (found !== null && this.#isOlderThanImport(found)) this.#fail(suspect, found);
      else open.set(suspect, found);
    }
    const others = open.size === 0 ? "none" : await this.#otherClients();
    const isExcusable = (suspect: Suspect, kind: string) =>
      (others === "writing" || AWAITED_KINDS.has(kind)) &&
      !this.#rules.isOwnResult({ ...suspect, kind }, suspect.neighbours, open.get(suspect)!);
    const intact = await trial(others === "none" ? [] : [...open.keys()], isExcusable);
    for (const [suspect, found] of open) {
      if (intact.has(suspect)) verification.skip("superseded");
      else this.#fail(suspect, found);
    }
  }

  #isOlderThanImport({ stamp }: StoredDigest): boolean {
    return stamp >> STAMP_COUNTER_BITS < this.#startMs - SKEW_MS;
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
