// The open cursors of FT.AGGREGATE and FT.HYBRID on one node.

import { afterTimeout } from "../../base/application-time.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import { CommandError } from "../../store/command.ts";
import type { ByteString } from "../definition.ts";
import { QueryMemoryPool } from "../query-memory.ts";
import { MAX_CURSORS } from "./limits.ts";
import type { Result } from "./result.ts";

export interface CursorOptions {
  /** The number of rows in a page. */
  readonly count: number;
  readonly idleMs: number;
}

export interface Cursor extends CursorOptions {
  readonly database: number;
  readonly index: ByteString;
  readonly result: Result;
  readonly bytes: number;
  readonly timeoutMs: number | undefined;
  /** The number of rows that have been requested. */
  position: number;
}

/** IDs are random, so that an ID from another node or an earlier run finds no cursor. */
const ID_BYTES = 5;

export class Cursors {
  readonly #runtime: Pick<Runtime, "after" | "randomBytes">;
  readonly #open = new Map<number, { readonly cursor: Cursor; timer: Timer }>();
  readonly #maxBytes: number;
  bytes = 0;

  constructor(runtime: Pick<Runtime, "after" | "randomBytes">, memory = new QueryMemoryPool()) {
    this.#maxBytes = memory.maxRowsBytes;
    this.#runtime = runtime;
  }

  get size(): number {
    return this.#open.size;
  }

  /** Returns the number of open cursors of an index. */
  countOf(database: number, index: ByteString): number {
    return [...this.#open.values()].filter(
      ({ cursor }) => cursor.database === database && cursor.index === index,
    ).length;
  }

  /** Stores a cursor, and returns its ID. Throws if the node has too many. */
  add(cursor: Cursor): number {
    if (this.#open.size >= MAX_CURSORS || this.bytes + cursor.bytes > this.#maxBytes) {
      throw new CommandError(
        `ERR Too many cursors (the limits are ${MAX_CURSORS} cursors and ${this.#maxBytes} bytes): read cursors to the end, or close them with FT.CURSOR DEL`,
      );
    }
    let id = 1 + this.#runtime.randomBytes(ID_BYTES).reduce((sum, byte) => sum * 256 + byte, 0);
    while (this.#open.has(id)) id++;
    this.#open.set(id, { cursor, timer: this.#expire(id, cursor) });
    this.bytes += cursor.bytes;
    return id;
  }

  /** Returns a cursor of an index, and restarts its idle timeout. */
  use(id: number, database: number, index: ByteString): Cursor | undefined {
    const open = this.#open.get(id);
    if (open?.cursor.database !== database || open.cursor.index !== index) return undefined;
    open.timer.cancel();
    open.timer = this.#expire(id, open.cursor);
    return open.cursor;
  }

  delete(id: number): void {
    const open = this.#open.get(id);
    if (open === undefined) return;
    open.timer.cancel();
    this.bytes -= open.cursor.bytes;
    this.#open.delete(id);
  }

  clear(): void {
    for (const id of this.#open.keys()) this.delete(id);
  }

  #expire(id: number, { idleMs }: Cursor): Timer {
    return afterTimeout(this.#runtime, idleMs, () => this.delete(id));
  }
}
