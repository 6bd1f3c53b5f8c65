/**
 * The storage of a Durable Object as its nodes see it. The application shares that storage, and may
 * call deleteAll() or set the alarm at any time.
 *
 * An instance is valid until the storage is erased. It then refuses all SQL, so that a node cannot
 * write its old data back, or into the tables of the next node.
 */
import { ForwardingStream } from "../../transport/forwarding-stream.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { AlarmHandler } from "./alarm-handler.ts";
import type { ObjectState, ObjectStorage, SqlStorage, SqlValue } from "./platform.ts";
import { SharedAlarm } from "./shared-alarm.ts";
import { hasTable } from "./sql.ts";

/** The table that every node creates first, and never drops. */
const FIRST_TABLE = "ringlet_entries";

/** The state of an object, for the code that runs its node. */
export interface NodeState extends ObjectState {
  readonly storage: NodeStorage;
}

/** Returns a view of `state` with a new NodeStorage. */
export const nodeState = (
  state: ObjectState,
  hasOwnHandler: () => boolean,
  handler?: AlarmHandler,
): NodeState => ({
  id: state.id,
  storage: new NodeStorage(state.storage, hasOwnHandler, handler),
  acceptWebSocket: (socket, tags) => state.acceptWebSocket(socket, tags),
  getWebSockets: (tag) => state.getWebSockets(tag),
  setWebSocketAutoResponse: (pair) => state.setWebSocketAutoResponse(pair),
  getWebSocketAutoResponseTimestamp: (socket) => state.getWebSocketAutoResponseTimestamp(socket),
});

/** Returns a function that caches the result of `create` until its storage has been erased. */
export function untilErased<T extends { readonly state: NodeState }>(create: () => T): () => T {
  let current: T | undefined;
  return () => {
    if (current === undefined || current.state.storage.checkErased()) current = create();
    return current;
  };
}

export class NodeStorage implements ObjectStorage {
  readonly sql: SqlStorage;
  readonly sharedAlarm: SharedAlarm;
  readonly #inner: ObjectStorage;
  readonly #listeners = new Set<() => void>();
  #hasData = false;
  #isErased = false;
  #polledSize = 0;

  /** `hasOwnHandler` returns true if the application wraps or overrides alarm(). */
  constructor(inner: ObjectStorage, hasOwnHandler: () => boolean, handler?: AlarmHandler) {
    this.#inner = inner;
    this.sql = {
      exec: (query, ...values) => this.#exec(query, values),
      get databaseSize() {
        return inner.sql.databaseSize;
      },
    };
    this.checkErased();
    const hadData = this.#hasData;
    this.sharedAlarm = new SharedAlarm(inner, () => hadData && !hasOwnHandler(), handler);
  }

  /** True if the tables of a node existed at the last check. */
  get hasData(): boolean {
    return this.#hasData;
  }

  /** Returns true if the node's tables have disappeared. The platform has no event for that. */
  checkErased(): boolean {
    if (this.#isErased) return true;
    const hasData = hasTable(this.#inner, FIRST_TABLE);
    this.#isErased = this.#hasData && !hasData;
    this.#hasData = hasData;
    if (this.#isErased) for (const listener of this.#listeners) queueMicrotask(listener);
    return this.#isErased;
  }

  /**
   * Like checkErased(), but runs a query only if the size of the database has changed. It is for
   * frequent checks, because instrumentation records a span for each query.
   */
  pollErased(): boolean {
    const size = this.sql.databaseSize;
    if (size === this.#polledSize) return this.#isErased;
    this.#polledSize = size;
    return this.checkErased();
  }

  /** Calls `listener` when the storage is found erased. Returns a function that removes it. */
  onErased(listener: () => void): () => void {
    if (this.#isErased) queueMicrotask(listener);
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Wraps a stream whose input bypasses the object's handlers, so that it sends no erased data. */
  guard(stream: ByteStream): ByteStream {
    return new GuardedStream(stream, this);
  }

  #exec(query: string, values: readonly SqlValue[]) {
    // All other statements fail by themselves if their table is missing.
    const creates = query.startsWith("CREATE");
    if (creates ? this.checkErased() : this.#isErased) throw new Error("it has been deleted");
    try {
      const rows = this.#inner.sql.exec(query, ...values);
      if (creates && !this.#hasData) this.checkErased();
      return rows;
    } catch (error) {
      if (String(error).includes("no such table")) this.checkErased();
      throw error;
    }
  }

  transactionSync<T>(task: () => T): T {
    return this.#inner.transactionSync(task);
  }

  getAlarm(): Promise<number | null> {
    return this.sharedAlarm.getAlarm();
  }

  async setAlarm(time: number): Promise<void> {
    if (!this.checkErased()) await this.sharedAlarm.setAlarm(time);
  }

  async deleteAlarm(): Promise<void> {
    if (!this.checkErased()) await this.sharedAlarm.deleteAlarm();
  }

  /** Deletes the data of a node that has closed. This instance stays valid. */
  deleteAll(): Promise<void> {
    return this.sharedAlarm.preserveDuring(() => {
      this.#hasData = false;
      return this.#inner.deleteAll!();
    });
  }
}

class GuardedStream extends ForwardingStream {
  readonly #storage: NodeStorage;

  constructor(stream: ByteStream, storage: NodeStorage) {
    super(stream);
    this.#storage = storage;
  }

  override write(bytes: Uint8Array): void {
    if (!this.#storage.pollErased()) this.inner.write(bytes);
  }
}
