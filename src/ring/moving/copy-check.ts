/**
 * Verifies the ranges that this node has copied from a replica in its datacenter. The replica lists its
 * keys with their digests, with code that the copy does not use. A key that does not match may only have
 * been written meanwhile, so it is reconciled, and read again on both members.
 *
 *   request    u8 database   u32 cursor   list of keys, or none to list the moving keys from the cursor
 *   response   u8 next database   u32 next cursor   list of keys   list of digests (key-digest.ts)
 *              u64 the replica's time in ms
 *
 * The digest of a missing key is empty.
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { nextTurn } from "../../base/next-turn.ts";
import type { Runtime } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";
import { besideOf, type Member, type Topology } from "../../cluster/placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../../cluster/ring-api.ts";
import { isDamage, judge, type KeyEvidence, type Writes } from "../../digest/difference-rules.ts";
import {
  decodeDigest,
  encodeDigest,
  isSameKey,
  type StoredDigest,
} from "../../digest/key-digest.ts";
import { digestNow, KeyDigester } from "../../digest/stored-digest.ts";
import { Verification } from "../../digest/verification.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { PATIENT_MS } from "../catch-up/catch-up-driver.ts";

export interface CopyCheckParts {
  readonly ring: Pick<RingPort, "request" | "reconcile" | "replicasOf"> & {
    readonly topology: Topology;
  };
  readonly runtime: Pick<Runtime, "monotonic" | "after" | "nextTurn" | "now">;
  readonly store: EmbeddedStore;
}

/** A key with its digests on the replica and on this node. */
interface Reading {
  readonly key: Uint8Array;
  readonly theirs: StoredDigest;
  readonly own: StoredDigest | undefined;
  readonly clocks: KeyEvidence["clocks"];
}

/** A list ends when it has examined this many keys, or this many bytes of keys and values. */
const PAGE_KEYS = 256;
const PAGE_BYTES = 512 * 1024;
/** The time between two readings of a key, in which a write arrives on both members, in ms. */
const PAUSE_MS = 1000;
const STAMP_COUNTER_BITS = 16n;
const NOTHING = new Uint8Array(0);

export class CopyCheck {
  /** The keys that stay different. */
  readonly verification = new Verification();
  /** The number of keys that were older than the copy, and yet had to be reconciled. */
  repaired = 0;
  readonly #parts: CopyCheckParts;
  readonly #from: Member;
  readonly #startedAt: number;

  /** Must be created before the copy starts. */
  constructor(parts: CopyCheckParts, from: Member) {
    this.#parts = parts;
    this.#from = from;
    this.#startedAt = parts.runtime.now();
  }

  /** Ends early after a failure, or when `goesOn` returns false. Rejects with RingletError. */
  async run(goesOn: () => boolean): Promise<void> {
    for (let [database, cursor] = [0, 0]; database < DATABASES;) {
      if (!goesOn() || this.verification.hasFailed) return;
      const page = await this.#read(database, cursor, []);
      await this.#settle(page.database, page.differing);
      [database, cursor] = page.next;
    }
  }

  async #settle(database: number, suspects: readonly Reading[]): Promise<void> {
    const { ring, runtime } = this.#parts;
    const readAgain = async (readings: readonly Reading[]) => {
      const keys = readings.map(({ key }) => key);
      return keys.length === 0 ? [] : (await this.#read(database, 0, keys)).differing;
    };
    const lacking = await readAgain(suspects);
    for (const { key } of lacking) {
      await ring.reconcile(this.#from, database, key, runtime.monotonic() + PATIENT_MS);
    }
    const reconciled = await readAgain(lacking);
    const isLost = (one: Reading) => isDamaged(one, this.#writesTo(one));
    this.repaired += Math.max(0, lacking.filter(isLost).length - reconciled.length);
    // A newer write may still be on its way to one of the two members.
    const open = reconciled.filter(isLost);
    if (open.length > 0) await sleep(runtime, PAUSE_MS);
    for (const reading of await readAgain(open)) {
      const { key, theirs, own } = reading;
      const isUnchanged = (one: Reading) => isSame(one.theirs, theirs) && isSame(one.own, own);
      if (!isDamaged(reading, open.some(isUnchanged) ? "none" : "possible")) continue;
      this.verification.differs(database, key, own === undefined ? "missing" : "different");
    }
  }

  #writesTo({ theirs, own }: Reading): Writes {
    if ((own?.stamp ?? 0n) > theirs.stamp) return "newer";
    return theirs.stamp >> STAMP_COUNTER_BITS < this.#startedAt ? "none" : "possible";
  }

  /** Resolves to the keys that the replica has, and that differ here for another reason than expiry. */
  async #read(database: number, cursor: number, wanted: readonly Uint8Array[]) {
    const { ring, runtime } = this.#parts;
    const request = new FieldWriter().u8(database).u32(cursor).list(wanted).done();
    const response = await ring.request(this.#from, REQUEST_KIND.movingKeys, request, PATIENT_MS);
    const reader = new FieldReader(response.slice());
    const next = [reader.u8(), reader.u32()] as const;
    const [keys, items] = [reader.list(), reader.list()];
    const digests = await digestsOf(this.#parts, database, keys);
    const now = runtime.now();
    const theirTime = reader.integer();
    const clocks = { original: theirTime, copy: now };
    const differing: Reading[] = [];
    for (const [at, own] of digests.entries()) {
      if (items[at]!.length === 0) continue;
      const theirs = decodeDigest(items[at]!);
      if (own !== undefined && isSameKey(own, theirs)) continue;
      const reading = { key: keys[at]!, theirs, own, clocks };
      if (isDamaged(reading, "none")) differing.push(reading);
    }
    return { database, differing, next };
  }
}

const isDamaged = ({ theirs, own, clocks }: Reading, writes: Writes): boolean =>
  isDamage(judge({ original: theirs, copy: own, clocks, writes }));

const isSame = (one: StoredDigest | undefined, other: StoredDigest | undefined): boolean =>
  one && other ? isSameKey(one, other) && one.stamp === other.stamp : one === other;

/** Answers REQUEST_KIND.movingKeys. */
export async function serveMovingKeys(
  parts: CopyCheckParts,
  link: number,
  body: Uint8Array,
): Promise<Uint8Array> {
  const reader = new FieldReader(body.slice());
  const [database, cursor, wanted] = [reader.u8() % DATABASES, reader.u32(), reader.list()];
  const { keys, next } =
    wanted.length > 0 ? { keys: wanted, next: 0 } : listMoving(parts, link, database, cursor);
  const digests = await digestsOf(parts, database, keys);
  const { databases } = parts.store;
  let nextDatabase = next === 0 ? database + 1 : database;
  while (next === 0 && databases[nextDatabase]?.size === 0) nextDatabase++;
  const items = digests.map((digest) => (digest === undefined ? NOTHING : encodeDigest(digest)));
  const response = new FieldWriter().u8(nextDatabase).u32(next).list(keys).list(items);
  return response.integer(Math.floor(parts.runtime.now())).done();
}

/** Returns the next keys that move from this node to the member at `link`. */
function listMoving({ ring, store }: CopyCheckParts, link: number, index: number, cursor: number) {
  const database = store.databases[index]!;
  const { self } = ring.topology;
  const keys: Uint8Array[] = [];
  let [next, examined, bytes] = [cursor, 0, 0];
  do {
    const step = database.walk(next);
    for (const entry of step.entries) {
      const key = database.key(entry);
      const set = ring.replicasOf(key);
      if (!set.local.includes(self) || !besideOf(set).some((one) => one.index === link)) continue;
      keys.push(key);
      bytes += key.length + database.length(entry) + database.objectBytes(entry);
    }
    examined += Math.max(1, step.entries.length);
    next = step.next;
  } while (next !== 0 && examined < PAGE_KEYS && bytes < PAGE_BYTES);
  return { keys, next };
}

/** Lets clients run while it digests a large collection. */
async function digestsOf(
  { store, runtime }: CopyCheckParts,
  database: number,
  keys: readonly Uint8Array[],
): Promise<(StoredDigest | undefined)[]> {
  const digests: (StoredDigest | undefined)[] = [];
  for (const key of keys) {
    const steps = KeyDigester.begin(store, database, key)?.steps();
    let step = steps?.next();
    for (; step?.done === false; step = steps!.next()) await nextTurn(runtime);
    digests.push(steps && (step?.value ?? digestNow(store, database, key)));
  }
  return digests;
}
