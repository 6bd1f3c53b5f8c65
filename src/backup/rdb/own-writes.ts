// Uses stamps to show that no other client has written a key. A member issues consecutive stamps
// within a millisecond, so the key has none but the import's if they directly follow the previous key's.

import type { StoredDigest } from "../../digest/key-digest.ts";
import { ringDatabasesOf } from "./fit-memory.ts";
import type { NodeConnection } from "./node-connection.ts";
import { holdersIn, readOwners } from "./owners.ts";

/** The readings of the verified keys that the import wrote before and after a key, with its clock. */
export interface Neighbours {
  readonly before: StoredDigest | undefined;
  readonly after: StoredDigest | undefined;
}

/** Describes how a target stamps writes. */
export class StampRules {
  readonly #isRing: (database: number) => boolean;
  readonly #holdersOf: ReturnType<typeof holdersIn>;

  constructor(isRing: (database: number) => boolean, holdersOf: ReturnType<typeof holdersIn>) {
    this.#isRing = isRing;
    this.#holdersOf = holdersOf;
  }

  static async of(node: NodeConnection): Promise<StampRules> {
    return new StampRules(await ringDatabasesOf(node), holdersIn(await readOwners(node)));
  }

  /** `verified` has the reading of each key of one request, or undefined if it does not match. */
  neighboursOf(
    database: number,
    keys: readonly Uint8Array[],
    verified: readonly (StoredDigest | undefined)[],
  ): Neighbours[] {
    // Each strict shard has its own clock. In a ring, it is unknown which member has stamped a key.
    const shards = keys.map((key) => this.#isRing(database) || this.#holdersOf(key, true));
    const order = [...keys.keys()];
    const adjacent = (indexes: readonly number[]) => {
      const last = new Map<unknown, StoredDigest | undefined>();
      const found: (StoredDigest | undefined)[] = new Array(keys.length);
      for (const index of indexes) {
        found[index] = last.get(shards[index]);
        last.set(shards[index], verified[index]);
      }
      return found;
    };
    const [before, after] = [adjacent(order), adjacent([...order].reverse())];
    return order.map((index) => ({ before: before[index], after: after[index] }));
  }

  /** Returns true if the state `found` cannot be the result of another client's write. */
  isOwnResult(key: WrittenKey, { before, after }: Neighbours, found: StoredDigest | null): boolean {
    const isRing = this.#isRing(key.database);
    if (before === undefined) return false;
    // No write has taken place between the neighbours. A ring may have stamped it elsewhere.
    if (!isRing && after?.stamp === before.stamp + 1n) return true;
    if (found === null || found.node !== before.node) return false;
    // A later stamp than the next key's also means that `before` may not be the import's.
    if (after?.node === found.node && after.stamp <= found.stamp) return false;
    if (isRing && mayHaveNewExpiry(key, found)) return false;
    const stamps = found.stamp - before.stamp;
    return stamps > 0n && stamps <= leastStamps(key);
  }
}

interface WrittenKey {
  readonly database: number;
  readonly kind: string;
  readonly expected: Pick<StoredDigest, "digest" | "expiry" | "fieldExpiry">;
}

/** In a ring, a change of the expiry of a key or field keeps the stamp of the value. */
const mayHaveNewExpiry = ({ expected }: WrittenKey, found: StoredDigest): boolean =>
  found.digest === expected.digest || found.fieldExpiry !== 0 || expected.fieldExpiry !== 0;

const ADDED_KINDS: ReadonlySet<string> = new Set(["list", "set", "zset", "hash"]);

/** Returns a lower bound of the number of stamps that the commands of a key take. */
function leastStamps({ kind, expected }: WrittenKey): bigint {
  if (!ADDED_KINDS.has(kind)) return 1n;
  // The first stamp creates the collection, or in a ring deletes the old key. PEXPIREAT comes last.
  return expected.expiry === 0n ? 2n : 3n;
}
