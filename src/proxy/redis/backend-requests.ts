// Decides for each command whether a standalone proxy forwards it to the Redis backend, answers it
// locally or rejects it.

import type { ReplySink } from "../../backend/connection.ts";
import { decodeUtf8 } from "../../base/utf8.ts";
import type { CommandWay } from "../../store/other-engines.ts";
import { FAILED, type RequestClient } from "../backend-client.ts";
import { isForServer, NAMED_COMMANDS, refusalOf, SECTIONS_OF_NODE } from "./backend-commands.ts";
import type { CommandRequests } from "./relayed-commands.ts";
import { type RequestParts, ServerRequests } from "./server-requests.ts";
import type { OwnState } from "./server-session.ts";

const TEXT = new TextEncoder();

export class BackendRequests implements CommandRequests {
  readonly #client: RequestClient;
  readonly #parts: RequestParts;
  readonly #server: ServerRequests;

  constructor(client: RequestClient, parts: RequestParts) {
    this.#client = client;
    this.#parts = parts;
    this.#server = new ServerRequests(client, parts);
  }

  get outstanding(): number {
    return this.#server.outstanding;
  }

  /** True if a blocking command is waiting on the backend. */
  get isBlocking(): boolean {
    return this.#server.own?.isBlocking === true;
  }

  /** True if the backend's output is passed through unparsed. */
  get isRaw(): boolean {
    return this.#server.own?.isRaw === true;
  }

  /** Lets the node answer a command, after all earlier replies. Returns false if it must wait. */
  answerHere(bytes: Uint8Array, name = ""): boolean {
    if (this.#server.outstanding !== 0) {
      this.#client.waitFor("replies");
      return false;
    }
    if (name === "reset") this.#reset();
    this.#client.answerHere(bytes);
    if (!this.#client.isClosed) this.#server.followProtocol();
    return true;
  }

  /** Resets the client's database, watched keys and subscriptions. */
  #reset(): void {
    this.drop();
    this.#server.database = 0;
    this.#client.isSubscribed = false;
  }

  passLong(parts: () => readonly Uint8Array[]): boolean {
    return this.#server.passParts(parts(), 1);
  }

  /** Forwards or answers a run of commands. Returns false if they must wait. */
  pass(bytes: Uint8Array, commands: number): boolean {
    return this.#server.pass(bytes, commands);
  }

  /** Closes the client's dedicated connection, if it has one. */
  drop(): void {
    this.#server.drop();
  }

  /** Runs one command that needs special handling. Returns false if it must wait. */
  perform(number: number, args: readonly Uint8Array[], bytes: Uint8Array): boolean {
    const [name, way] = NAMED_COMMANDS[number - 1]!;
    if (this.#server.isTransactionRefused && way === "end") return this.#endRefused(name);
    if (this.#server.own?.isRaw === true) return this.#performRaw(name, way, bytes);
    if (this.#server.own?.inMulti === true) return this.#performInMulti(name, way, args, bytes);
    const word = (index: number) => {
      const argument = args[index];
      return argument === undefined ? "" : decodeUtf8(argument).toLowerCase();
    };
    switch (way) {
      case "local":
        return this.answerHere(bytes, name);
      case "client":
        return isForServer(name, word(1)) && this.#mayStream(word(1))
          ? this.#beginRaw(bytes)
          : this.answerHere(bytes);
      case "info":
        return args.length > 1 && args.every((_, i) => i === 0 || SECTIONS_OF_NODE.has(word(i)))
          ? this.answerHere(bytes)
          : this.pass(bytes, 1);
      case "refused":
        return this.#server.answer(refusalOf(name));
      case "multi":
        return this.#sendOwn(bytes, (own) => {
          if (own === undefined) this.#server.isTransactionRefused = true;
          else own.inMulti = args.length === 1;
        });
      case "watch":
        return this.#sendOwn(bytes, (own) => {
          if (own !== undefined) own.isWatching = true;
        });
      case "end":
      case "unwatch":
        if (this.#server.own !== undefined && args.length === 1 && name !== "discard") {
          this.#server.own.isWatching = false;
        }
        return this.pass(bytes, 1);
      case "select":
        if (this.#server.own === undefined && this.#server.database === 0 && word(1) === "0") {
          return this.pass(bytes, 1);
        }
        return this.#select(bytes, Number(word(1)));
      case "blocking":
        return this.#block(bytes);
      case "read":
        return args.some((_, i) => word(i) === "block") ? this.#block(bytes) : this.pass(bytes, 1);
      case "wait":
        return this.#block(bytes, true);
      case "kill":
        if (word(1) === "debug") return this.#server.answer(refusalOf("script debug"));
        return word(1) === "kill" ? this.#block(bytes) : this.pass(bytes, 1);
      case "stream":
        return this.#beginRaw(bytes);
    }
  }

  /**
   * Sends one command over the dedicated connection. `before` first receives that connection, or
   * undefined if none is available. Returns false if the command must wait.
   */
  #sendOwn(bytes: Uint8Array, before: (own: OwnState | undefined) => void): boolean {
    const own = this.#server.openOwn();
    if (own === undefined) return false;
    before(own === FAILED ? undefined : own);
    if (own !== FAILED) this.#server.sendOver(own, bytes);
    return true;
  }

  /**
   * Sends a command without a timeout. `afterOthers` is for commands such as WAIT, which refer to
   * the connection's earlier commands.
   */
  #block(bytes: Uint8Array, afterOthers = false): boolean {
    const own = this.#server.openOwn();
    if (own === undefined) return false;
    if (own === FAILED) return true;
    if (afterOthers) this.#server.sendSilently(own, ["PING"]);
    own.isBlocking = true;
    this.#parts.setWaiting((reason) => this.#unblock(own, reason));
    this.#server.sendOver(own, bytes, { forEver: true });
    return true;
  }

  /**
   * Forwards CLIENT UNBLOCK to the backend. Returns false if the backend's client ID is unknown or
   * no connection is available.
   */
  #unblock(own: OwnState, reason: "timeout" | "error"): boolean {
    const { serverId } = own.connection;
    const shared = this.#parts.backend.share();
    if (serverId === undefined || shared === undefined) return false;
    const request = ["CLIENT", "UNBLOCK", serverId, reason.toUpperCase()];
    shared.send(NOBODY, 1, this.#parts.backend.codec.writeRequest(request));
    return true;
  }

  #select(bytes: Uint8Array, database: number): boolean {
    const own = this.#server.openOwn();
    if (own === undefined) return false;
    if (own === FAILED) return true;
    const server = this.#server;
    server.sendOver(own, bytes, undefined, {
      replies: (reply, count) => {
        if (reply[0] === PLUS) server.database = database;
        server.replies(reply, count);
      },
      failed: (count, error, torn) => server.failed(count, error, torn),
      settled: () => server.settled(),
    });
    return true;
  }

  /** Switches the client to a dedicated connection that passes bytes through in both directions. */
  #beginRaw(bytes: Uint8Array): boolean {
    if (this.#server.outstanding !== 0) {
      this.#client.waitFor("replies");
      return false;
    }
    const own = this.#server.openOwn();
    if (own === undefined) return false;
    if (own === FAILED) return true;
    own.isRaw = true;
    this.#client.isSubscribed = true;
    own.connection.startRaw(this.#server);
    own.connection.write(bytes);
    return true;
  }

  /** Tracking needs pushes, which only RESP3 can deliver on the same connection. */
  #mayStream(subcommand: string): boolean {
    return subcommand === "reply" || this.#server.protocol === 3;
  }

  #performRaw(name: string, way: CommandWay, bytes: Uint8Array): boolean {
    const own = this.#server.own!;
    if (name === "reset") return this.answerHere(bytes, name);
    if (way === "refused" || (way === "local" && name !== "quit" && name !== "hello")) {
      this.#client.reply(TEXT.encode(`-${refusalOf(name)}\r\n`));
      return true;
    }
    own.connection.write(bytes);
    return true;
  }

  #performInMulti(
    name: string,
    way: CommandWay,
    args: readonly Uint8Array[],
    bytes: Uint8Array,
  ): boolean {
    const own = this.#server.own!;
    if (name === "quit" || name === "reset") return this.answerHere(bytes, name);
    if (way === "local" || way === "client" || way === "stream" || way === "refused") {
      if (!this.#server.answer(`ERR ${name.toUpperCase()} cannot be part of a transaction here`))
        return false;
      own.isAborted = true;
      return true;
    }
    if (way === "select") own.isChanged = true;
    if (way !== "end" || args.length !== 1) return this.pass(bytes, 1);
    if (!own.isAborted || name === "discard") {
      if (!this.pass(bytes, 1)) return false;
      own.endTransaction();
      return true;
    }
    if (this.#server.outstanding !== 0) {
      this.#client.waitFor("replies");
      return false;
    }
    this.#server.sendSilently(own, ["DISCARD"]);
    own.endTransaction();
    return this.#server.answerLater("EXECABORT Transaction discarded because of previous errors.");
  }

  #endRefused(name: string): boolean {
    const isDone = this.#server.answer(
      name === "discard"
        ? "ERR DISCARD without MULTI"
        : "EXECABORT Transaction discarded because of previous errors.",
    );
    if (isDone) this.#server.isTransactionRefused = false;
    return isDone;
  }
}

/** Discards replies. */
const NOBODY: ReplySink = { replies() {}, failed() {}, settled() {} };
const PLUS = 43;
