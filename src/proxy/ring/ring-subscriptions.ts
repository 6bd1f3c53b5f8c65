// What a client of a ring has subscribed to, where the nodes have servers behind them: at the server of its own node, over a connection
// of its own. What that sends passes as it comes, whole replies at a time, since replies of the ring may stand in between.

import { latin1 } from "../../base/latin1.ts";
import { concat } from "../../codec/concat.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import type { Backend } from "../../store/backend/backend.ts";
import type { BackendConnection, ReplySink } from "../../store/backend/connection.ts";
import { BackendError, failureText } from "../../store/backend/failure.ts";
import type { RequestClient } from "../backend-client.ts";

export interface RingSubscriptionsParts {
  readonly backend: Pick<Backend, "codec" | "open">;
  readonly session: { readonly protocol: 2 | 3 };
}

const TEXT = new TextEncoder();
/** Sent behind each command: its answer says that all that the command gave has come. */
const MARK = "ringlet:subscribed";
/** Kinds of confirmations about channels of shards: SSUBSCRIBE and SUNSUBSCRIBE. */
const OF_SHARDS = /^s(?:un)?subscribe$/;

export class RingSubscriptions implements ReplySink {
  readonly #client: RequestClient;
  readonly #parts: RingSubscriptionsParts;
  #connection: BackendConnection | undefined;
  /** Why there is no connection, to be told to the command that needs one. */
  #error: BackendError | undefined;
  /** Commands whose mark has not come. */
  outstanding = 0;
  /** How many there are of channels and patterns, and of channels of shards. */
  #channels = 0;
  #shards = 0;
  /** The beginning of a reply, and the bytes of all of it at least. */
  #held: Uint8Array[] = [];
  #heldBytes = 0;
  #needed = 0;

  constructor(client: RequestClient, parts: RingSubscriptionsParts) {
    this.#client = client;
    this.#parts = parts;
  }

  /** Whether it may get what it does not ask for. */
  get isActive(): boolean {
    return this.#channels + this.#shards > 0;
  }

  /** Whether the client may do nothing else: in protocol 2 nobody could tell a reply from a message. */
  get isExclusive(): boolean {
    return this.isActive && this.#parts.session.protocol === 2;
  }

  /** Sends SUBSCRIBE, UNSUBSCRIBE or one of their kind; false: it must wait. */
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
    this.#client.isListener = true;
    connection.write(bytes);
    connection.write(this.#parts.backend.codec.writeRequest(["PING", MARK]));
    return true;
  }

  /** Gives all of them up: the client begins anew, or is gone. */
  drop(): void {
    const connection = this.#connection;
    this.#connection = undefined;
    this.outstanding = 0;
    this.#channels = 0;
    this.#shards = 0;
    this.#keep([], 0);
    connection?.close(new BackendError("BACKEND_LOST", "its client listens no more"));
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
    // The server has forgotten what it listens to: it can only begin anew.
    this.#client.endWith("");
  }

  settled(): void {
    if (this.#client.isClosed || this.outstanding !== 0) return;
    if (!this.isActive && this.#connection !== undefined) {
      this.drop();
      this.#client.isListener = false;
    }
    this.#client.goOn("replies");
    this.#client.endWhenDone();
  }

  #open(): false {
    this.#parts.backend.open(this.#parts.session.protocol, 0).then(
      ({ connection }) => {
        if (this.#client.isClosed) {
          connection.close(new BackendError("BACKEND_LOST", "its client is gone"));
          return;
        }
        this.#connection = connection;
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

  /** Notes what a confirmation says: kind, channel, how many there are now. */
  #count(value: RespValue): void {
    if (value.type !== "array" && value.type !== "push") return;
    const [kind, , count] = value.items;
    const name = kind === undefined ? "" : wordOf(kind);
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

/** The answer to PING has the text alone, or behind "pong" where the connection has subscribed in protocol 2. */
function isMark(value: RespValue): boolean {
  if (value.type !== "array") return wordOf(value) === MARK;
  const [first, second] = value.items;
  return value.items.length === 2 && wordOf(first!) === "pong" && wordOf(second!) === MARK;
}

function wordOf(value: RespValue): string {
  return value.type === "bulk" ? latin1(value.bytes, 0, Math.min(value.bytes.length, 64)) : "";
}
