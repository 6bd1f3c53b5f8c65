/**
 * The record in which an object stores which shard it is. Every call states the layout that its
 * caller assumes, and the object refuses a different one, because that caller would look for keys
 * in the wrong objects.
 */
import { RingletError } from "../../../base/errors.ts";
import type { SqlStorage } from "../platform.ts";

/** The position of a shard and the number of shards, such as "2/8". */
export type Layout = `${number}/${number}`;

/** The header that states the layout of a request. In a response, it has the code of a refusal. */
export const SHARD_HEADER = "ringlet-shard";

/** The error code of an object that is not a shard yet. The caller claims it, and tries again. */
export const UNCLAIMED = "SHARD_UNCLAIMED";

/** The node in an object that is being claimed. */
interface ClaimedNode {
  run(method: "execute", args: unknown[]): Promise<unknown>;
  isMember(): Promise<boolean>;
}

export class ShardRecord {
  readonly #sql: SqlStorage;
  /** Null if the object is not a shard, and undefined until the storage has been read. */
  #layout: Layout | null | undefined;

  constructor(sql: SqlStorage) {
    this.#sql = sql;
  }

  /** Throws RingletError SHARDS_CHANGED or SHARD_UNCLAIMED unless the object has this layout. */
  check(assumed: string | undefined): void {
    const stored = this.#read();
    if (stored === (assumed ?? null)) return;
    if (stored !== null) throw shardsChanged(countOf(stored), countOf(assumed));
    throw new RingletError(UNCLAIMED, "nothing was run: this object is not a shard");
  }

  /** Returns the response to a request that assumes another layout, and undefined otherwise. */
  refuse(request: Request): Response | undefined {
    try {
      this.check(request.headers.get(SHARD_HEADER) ?? undefined);
      return undefined;
    } catch (error) {
      if (error instanceof RingletError) return layoutRefusal(error);
      throw error;
    }
  }

  /** Makes the object a shard. Rejects if it has another layout, or has keys but no layout. */
  async claim(layout: Layout, node: ClaimedNode): Promise<void> {
    if (this.#read() === null) {
      if (await node.isMember()) {
        throw new RingletError(
          "BAD_SETTING",
          "nothing was run: a ring member cannot be a shard. Create the class with nodeObject()",
        );
      }
      const info = await node.run("execute", [["INFO", "keyspace"], { as: "text" }]);
      // Another call may have claimed the object in the meantime.
      if (this.#read() === null) {
        if (/^db\d+:/m.test(String(info))) throw shardsChanged(1, countOf(layout));
        this.#sql.exec(`CREATE TABLE ${TABLE} (layout TEXT NOT NULL)`);
        this.#sql.exec(`INSERT INTO ${TABLE} VALUES (?)`, layout);
        this.#layout = layout;
      }
    }
    this.check(layout);
  }

  #read(): Layout | null {
    if (this.#layout === undefined) {
      const [table] = this.#sql.exec("SELECT name FROM sqlite_master WHERE name = ?", TABLE);
      const [row] = table === undefined ? [] : this.#sql.exec(`SELECT layout FROM ${TABLE}`);
      this.#layout = (row?.layout as Layout | undefined) ?? null;
    }
    return this.#layout;
  }
}

const TABLE = "ringlet_shard";

const countOf = (layout = "0/1"): number => Number(layout.split("/")[1]);

function shardsChanged(stored: number, assumed: number): RingletError {
  const remedy =
    stored === 1 ? "Use the object without shards" : `Use shardedClient() with shards: ${stored}`;
  return new RingletError(
    "SHARDS_CHANGED",
    `nothing was run: the keys are stored in ${stored} ${stored === 1 ? "object" : "objects"}, but this call assumes ${assumed}, so it would not find them all. ${remedy}, or choose another name for the new shards and copy the keys`,
  );
}

/** Converts an error of check() or claim() to a response. */
export function layoutRefusal({ code, message }: RingletError): Response {
  const headers = { [SHARD_HEADER]: code };
  return Response.json({ error: `${code} ${message}` }, { status: 409, headers });
}
