// Collects the evidence about keys that an import has written, and that do not match the file. Another
// client may have written such a key only if the same value arrives intact under another name.

import {
  CLOCK_SLACK_MS,
  isDamage,
  judge,
  type KeyEvidence,
  type Writes,
} from "../../digest/difference-rules.ts";
import {
  decodeDigest,
  isSameKey,
  type KeyDigest,
  type StoredDigest,
} from "../../digest/key-digest.ts";
import type { Verification } from "../../digest/verification.ts";
import { errorOf, itemsOf } from "../../native-snapshot/commands/reply-values.ts";
import { sleep } from "../../runtime/web/turns.ts";
import type { KeyBoundary } from "./key-reader.ts";
import type { NodeConnection } from "./node-connection.ts";
import { type OtherClients, watchOtherClients } from "./other-clients.ts";
import type { Neighbours, StampRules } from "./own-writes.ts";
import { readClocks } from "./target-clock.ts";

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
const STAMP_COUNTER_BITS = 16n;
const ANY_ERROR = /^/;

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
    const { copy: startMs } = await readClocks(node);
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
    const clocks = await readClocks(this.#node);
    const evidenceOf = (suspect: Suspect, writes: Writes): KeyEvidence => ({
      original: suspect.expected,
      copy: readings.get(suspect) ?? undefined,
      isUnreadable: !readings.has(suspect),
      clocks,
      writes,
    });
    const differing = suspects.filter((suspect) => {
      const found = readings.get(suspect);
      return !(found && isSameKey(found, suspect.expected));
    });
    verification.verified += suspects.length - differing.length;
    const unexplained = differing.filter((one) => isDamage(judge(evidenceOf(one, "none"))));
    const written = await this.#findWritten(unexplained, readings, trial);
    for (const suspect of differing) {
      const verdict = judge(evidenceOf(suspect, written.has(suspect) ? "possible" : "none"));
      const how = readings.get(suspect) ? "different" : "missing";
      verification.count(verdict, suspect.database, suspect.key, how);
    }
  }

  /** Resolves to the suspects that another client may have written. */
  async #findWritten(
    suspects: readonly Suspect[],
    readings: ReadonlyMap<Suspect, StoredDigest | null>,
    trial: Trial,
  ): Promise<ReadonlySet<Suspect>> {
    const recent = suspects.filter((suspect) => !this.#isOlderThanImport(readings.get(suspect)));
    const others = recent.length === 0 ? "none" : await this.#otherClients();
    const isExcusable = (suspect: Suspect, kind: string) =>
      (others === "writing" || AWAITED_KINDS.has(kind)) &&
      !this.#rules.isOwnResult({ ...suspect, kind }, suspect.neighbours, readings.get(suspect)!);
    return trial(others === "none" ? [] : recent, isExcusable);
  }

  #isOlderThanImport(found: StoredDigest | null | undefined): boolean {
    return Boolean(found) && found!.stamp >> STAMP_COUNTER_BITS < this.#startMs - CLOCK_SLACK_MS;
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
