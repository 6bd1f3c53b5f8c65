/**
 * Delivers key changes as one continuous stream across reconnects. After a disconnect, the stream
 * resumes from the last change received. Only a bounded number of changes is buffered here, because
 * the node retains the rest.
 */
import type { RingletError } from "../base/errors.ts";
import { offAbort, onAbort } from "../base/on-abort.ts";
import type { Runtime } from "../base/runtime.ts";
import { decodeUtf8 } from "../base/utf8.ts";
import type { RespValue } from "../codec/resp-value.ts";
import { CHANGES_TOPIC, type Change, type FollowedChanges } from "./changes.ts";
import type { CommandArgument, NodeConnection } from "./pipelined-client.ts";
import { plainReply, replyError } from "./plain-reply.ts";
import { type OpenedConnection, StandingConnection } from "./standing-connection.ts";
import { isPermanent } from "./stream-client.ts";

export interface ChangeSourceParts {
  readonly runtime: Pick<Runtime, "after" | "randomBytes">;
  /**
   * Opens a dedicated connection with the database selected. Throws RingletError if no connection
   * can be opened.
   */
  readonly connect: () => NodeConnection;
  /** Called once when the stream ends. */
  readonly closed: (source: ChangeSource) => void;
}

/** Buffer limits. Above either limit, the connection is closed until the reader has caught up. */
const MAX_WAITING = 10_000;
const MAX_WAITING_BYTES = 1024 * 1024;

interface Reader {
  readonly resolve: (result: IteratorResult<Change>) => void;
  readonly reject: (error: RingletError) => void;
}

export class ChangeSource implements AsyncIterableIterator<Change> {
  readonly #parts: ChangeSourceParts;
  readonly #options: FollowedChanges;
  readonly #connection: StandingConnection;
  /** The position after the last change received. */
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
    onAbort(options.signal, this.#abort);
    if (options.signal?.aborted) this.#close();
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** True if the node is currently sending changes. */
  get isConnected(): boolean {
    return this.#connection.isEstablished;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Returns the next change. If the stream has failed, rejects once with RingletError. */
  next(): Promise<IteratorResult<Change>> {
    return new Promise((resolve, reject) => {
      this.#readers.push({ resolve, reject });
      this.#settleReaders();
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

  /** Ends the stream. The reader receives `failure` after all buffered changes. */
  #end(failure?: RingletError): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#failure = failure;
    offAbort(this.#options.signal, this.#abort);
    this.#parts.closed(this);
    this.#connection.hangUp();
    this.#settleReaders();
  }

  /** Settles pending next() calls, and reconnects if the buffer is empty. */
  #settleReaders(): void {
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
    this.#settleReaders();
    // Apply backpressure. The connection is reopened when the reader has emptied the buffer.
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
    this.#add({ kind: "resync", position: fieldText(value) });
  }

  #lost(error: RingletError): void {
    this.#connection.hangUp();
    if (isPermanent(error)) this.#end(error);
    else this.#connection.retry();
  }
}

/** Returns the size of the variable-length parts of a change, in bytes. */
const bytesOf = (change: Change): number =>
  ("key" in change ? change.key.length : 0) + ("value" in change ? change.value.length : 0);

function readPush([kind, position, key, value]: readonly RespValue[]): Change {
  const what = { kind: fieldText(kind!), position: fieldText(position!) };
  if (key === undefined) return what as Change;
  const change = { ...what, key: plainReply(key) };
  return (
    value === undefined || value.type === "null" ? change : { ...change, value: plainReply(value) }
  ) as Change;
}

const fieldText = (value: RespValue): string =>
  value.type === "bulk" ? decodeUtf8(value.bytes) : String(plainReply(value));

const END: IteratorResult<Change> = { value: undefined, done: true };
