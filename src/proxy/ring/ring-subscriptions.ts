// A client's subscriptions in a ring with Redis backends. The client subscribes at its own node's
// backend, over a dedicated connection. Messages are forwarded only as whole replies, because they
// are interleaved with replies from the ring.

import type { Backend } from "../../backend/backend.ts";
import type { BackendConnection, ReplySink } from "../../backend/connection.ts";
import { BackendError, failureText } from "../../backend/failure.ts";
import { latin1 } from "../../base/latin1.ts";
import { concat } from "../../codec/concat.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import type { RequestClient } from "../backend-client.ts";

export interface RingSubscriptionsParts {
  readonly backend: Pick<Backend, "closeWhenDown" | "codec" | "open">;
  readonly session: { readonly protocol: 2 | 3 };
}

const TEXT = new TextEncoder();
/**
 * The argument of a PING that follows each command. Its reply marks the end of the command's
 * replies.
 */
const MARK = "ringlet:subscribed";
/** Matches the confirmations of SSUBSCRIBE and SUNSUBSCRIBE. */
const OF_SHARDS = /^s(?:un)?subscribe$/;

export class RingSubscriptions implements ReplySink {
  readonly #client: RequestClient;
  readonly #parts: RingSubscriptionsParts;
  #connection: BackendConnection | undefined;
  /** The reason why the connection could not be opened, for the command that needs it. */
  #error: BackendError | undefined;
  /** The number of commands whose mark has not arrived yet. */
  outstanding = 0;
  /** The number of subscribed channels and patterns, and of shard channels. */
  #channels = 0;
  #shards = 0;
  /** The buffered start of a partial reply. `#needed` is the minimum length of the whole reply. */
  #held: Uint8Array[] = [];
  #heldBytes = 0;
  #needed = 0;

  constructor(client: RequestClient, parts: RingSubscriptionsParts) {
    this.#client = client;
    this.#parts = parts;
  }

  /** True if the client has any subscriptions. */
  get isActive(): boolean {
    return this.#channels + this.#shards > 0;
  }

  /**
   * True if the client may run only Pub/Sub commands, because RESP2 cannot distinguish replies from
   * messages.
   */
  get isExclusive(): boolean {
    return this.isActive && this.#parts.session.protocol === 2;
  }

  /** Sends a subscribe or unsubscribe command. Returns false if it must wait. */
  change(bytes: Uint8Array): boolean {
    const connection = this.#connection;
    if (connection === undefined) {
      const error = this.#error;
      this.#error = undefined;
      if (error === undefined) return this.#open();
      this.#client.reply(TEXT.encode(`-ERR ${failureText(error)}\r\n`));
      return true;
    }
    this.outstanding++;
    this.#client.isSubscribed = true;
    connection.write(bytes);
    connection.write(this.#parts.backend.codec.writeRequest(["PING", MARK]));
    return true;
  }

  /** Drops all subscriptions and closes the backend connection. */
  drop(): void {
    const connection = this.#connection;
    this.#connection = undefined;
    this.outstanding = 0;
    this.#channels = 0;
    this.#shards = 0;
    this.#keep([], 0);
    connection?.close(new BackendError("BACKEND_LOST", "the client has no subscriptions left"));
  }

  replies(bytes: Uint8Array): void {
    if (this.#heldBytes + bytes.length < this.#needed) {
      this.#held.push(bytes.slice());
      this.#heldBytes += bytes.length;
      return;
    }
    const all = this.#held.length === 0 ? bytes : concat([...this.#held, bytes]);
    const { codec } = this.#parts.backend;
    let at = 0;
    while (this.outstanding > 0) {
      const found = codec.parseReply(all, at);
      if (found.status !== "complete") break;
      if (isMark(found.value)) this.outstanding--;
      else {
        this.#count(found.value);
        this.#client.reply(all.slice(at, found.end));
      }
      at = found.end;
    }
    const { end, wanted } = codec.parseReplies(all, at);
    if (end > at && this.outstanding === 0) this.#client.reply(all.slice(at, end));
    const rest = all.slice(this.outstanding === 0 ? end : at);
    this.#keep(rest.length === 0 ? [] : [rest], rest.length + wanted);
  }

  failed(_count: number, _error: BackendError): void {
    if (this.#connection === undefined) return;
    this.#connection = undefined;
    this.outstanding = 0;
    // The subscriptions are lost, so disconnect the client to make it subscribe again.
    this.#client.endWith("");
  }

  settled(): void {
    if (this.#client.isClosed || this.outstanding !== 0) return;
    if (!this.isActive && this.#connection !== undefined) {
      this.drop();
      this.#client.isSubscribed = false;
    }
    this.#client.goOn("replies");
    this.#client.endWhenDone();
  }

  #open(): false {
    this.#parts.backend.open(this.#parts.session.protocol, 0).then(
      ({ connection }) => {
        if (this.#client.isClosed) {
          connection.close(new BackendError("BACKEND_LOST", "the client disconnected"));
          return;
        }
        this.#connection = connection;
        // The ring publishes nothing to a backend that does not answer, so the client must move on.
        this.#parts.backend.closeWhenDown(connection);
        connection.startRaw(this);
        this.#client.goOn("connection");
      },
      (error: BackendError) => {
        this.#error = error;
        this.#client.goOn("connection");
      },
    );
    this.#client.waitFor("connection");
    return false;
  }

  /** Updates the subscription count from a confirmation, which holds kind, channel and count. */
  #count(value: RespValue): void {
    if (value.type !== "array" && value.type !== "push") return;
    const [kind, , count] = value.items;
    const name = kind === undefined ? "" : shortBulkText(kind);
    if (!name.endsWith("subscribe") || count?.type !== "integer") return;
    if (OF_SHARDS.test(name)) this.#shards = Number(count.value);
    else this.#channels = Number(count.value);
  }

  #keep(held: Uint8Array[], needed: number): void {
    this.#held = held;
    this.#heldBytes = held.reduce((sum, { length }) => sum + length, 0);
    this.#needed = needed;
  }
}

/**
 * Returns true for the reply to the marker PING. On a subscribed RESP2 connection, that reply is
 * the array ["pong", MARK].
 */
function isMark(value: RespValue): boolean {
  if (value.type !== "array") return shortBulkText(value) === MARK;
  const [first, second] = value.items;
  return (
    value.items.length === 2 && shortBulkText(first!) === "pong" && shortBulkText(second!) === MARK
  );
}

function shortBulkText(value: RespValue): string {
  return value.type === "bulk" ? latin1(value.bytes, 0, Math.min(value.bytes.length, 64)) : "";
}
