/**
 * Changes of keys as one sequence, over as many connections as it takes: it goes on behind the last change after a connection was lost,
 * and holds no more of them than its reader can take, since the node remembers the rest.
 */
import type { RingletError } from "../base/errors.ts";
import type { Runtime } from "../base/runtime.ts";
import type { RespValue } from "../codec/resp-value.ts";
import { CHANGES_TOPIC, type Change, type FollowedChanges } from "./changes.ts";
import type { CommandArgument, NodeConnection } from "./pipelined-client.ts";
import { plainReply, replyError } from "./plain-reply.ts";
import { type OpenedConnection, StandingConnection } from "./standing-connection.ts";
import { isPermanent } from "./stream-client.ts";

export interface ChangeSourceParts {
  readonly runtime: Pick<Runtime, "after" | "randomBytes">;
  /** Opens a connection for these changes alone, with their database selected. Throws RingletError where there can be none. */
  readonly connect: () => NodeConnection;
  /** Called once when nothing more comes. */
  readonly closed: (source: ChangeSource) => void;
}

/** Changes that wait for the reader, from which on the connection is given up until it has taken them. */
const MAX_WAITING = 10_000;
const MAX_WAITING_BYTES = 1024 * 1024;

const UTF8 = new TextDecoder();

interface Reader {
  readonly resolve: (result: IteratorResult<Change>) => void;
  readonly reject: (error: RingletError) => void;
}

export class ChangeSource implements AsyncIterableIterator<Change> {
  readonly #parts: ChangeSourceParts;
  readonly #options: FollowedChanges;
  readonly #connection: StandingConnection;
  /** Behind the last change that came. */
  #position: string | undefined;
  #waiting: Change[] = [];
  #waitingBytes = 0;
  readonly #readers: Reader[] = [];
  #failure: RingletError | undefined;
  #isClosed = false;
  readonly #abort = () => this.#close();

  constructor(parts: ChangeSourceParts, options: FollowedChanges) {
    this.#parts = parts;
    this.#options = options;
    this.#position = options.from;
    const { runtime, connect } = parts;
    this.#connection = new StandingConnection({
      runtime,
      connect,
      begin: (opened) => this.#begin(opened),
      lost: (error) => this.#lost(error),
      failed: (error) => this.#end(error),
    });
    options.signal?.addEventListener("abort", this.#abort);
    if (options.signal?.aborted) this.#close();
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Whether the node is sending changes now. */
  get isConnected(): boolean {
    return this.#connection.isEstablished;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** The next change. Rejects with RingletError, once, when there can be no more. */
  next(): Promise<IteratorResult<Change>> {
    return new Promise((resolve, reject) => {
      this.#readers.push({ resolve, reject });
      this.#give();
    });
  }

  async return(): Promise<IteratorResult<Change>> {
    this.#close();
    return END;
  }

  #close(): void {
    this.#waiting = [];
    this.#end();
  }

  /** Nothing more comes. `failure`: why, for who has taken what has come. */
  #end(failure?: RingletError): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#failure = failure;
    this.#options.signal?.removeEventListener("abort", this.#abort);
    this.#parts.closed(this);
    this.#connection.hangUp();
    this.#give();
  }

  /** Gives those who wait what is there for them. */
  #give(): void {
    while (this.#readers.length !== 0) {
      const change = this.#waiting.shift();
      if (change !== undefined) {
        this.#waitingBytes -= bytesOf(change);
        this.#readers.shift()!.resolve({ value: change });
      } else if (this.#failure !== undefined) {
        this.#readers.shift()!.reject(this.#failure);
        this.#failure = undefined;
      } else if (this.#isClosed) {
        this.#readers.shift()!.resolve(END);
      } else {
        if (this.#connection.isIdle) this.#connection.open();
        return;
      }
    }
  }

  #add(change: Change): void {
    this.#position = change.position;
    this.#waiting.push(change);
    this.#waitingBytes += bytesOf(change);
    this.#give();
    // The reader has the connection opened again when it has taken all of these.
    if (this.#waiting.length > MAX_WAITING || this.#waitingBytes > MAX_WAITING_BYTES)
      this.#connection.hangUp();
  }

  #begin(opened: OpenedConnection): void {
    opened.listen(CHANGES_TOPIC, (items) => this.#add(readPush(items)));
    opened.send(this.#command(), (value) => this.#begun(value));
  }

  #command(): CommandArgument[] {
    const { prefix = [], keys = [], values = false } = this.#options;
    return [
      "RINGLET",
      "CHANGES",
      ...(this.#position === undefined ? [] : ["FROM", this.#position]),
      ...(values ? ["VALUES"] : []),
      ...prefix.flatMap((each) => ["PREFIX", each]),
      ...keys.flatMap((key) => ["KEY", key]),
    ];
  }

  #begun(value: RespValue): void {
    if (value.type === "error") {
      this.#lost(replyError(value.text));
      return;
    }
    this.#connection.proven();
    if (this.#position !== undefined) return;
    this.#add({ kind: "resync", position: textOf(value) });
  }

  #lost(error: RingletError): void {
    this.#connection.hangUp();
    if (isPermanent(error)) this.#end(error);
    else this.#connection.retry();
  }
}

/** Bytes that a change holds, as far as they may be many. */
const bytesOf = (change: Change): number =>
  ("key" in change ? change.key.length : 0) + ("value" in change ? change.value.length : 0);

function readPush([kind, position, key, value]: readonly RespValue[]): Change {
  const what = { kind: textOf(kind!), position: textOf(position!) };
  if (key === undefined) return what as Change;
  const change = { ...what, key: plainReply(key) };
  return (
    value === undefined || value.type === "null" ? change : { ...change, value: plainReply(value) }
  ) as Change;
}

const textOf = (value: RespValue): string =>
  value.type === "bulk" ? UTF8.decode(value.bytes) : String(plainReply(value));

const END: IteratorResult<Change> = { value: undefined, done: true };
