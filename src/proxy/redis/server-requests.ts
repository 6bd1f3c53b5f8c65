// Sends the requests of one client to the server behind the node, over a connection that clients share or over one of its own, and
// hands on what comes back.

import { latin1 } from "../../base/latin1.ts";
import type { Release } from "../../engine/client.ts";
import type { ServingState } from "../../server/serving-state.ts";
import type { Backend } from "../../store/backend/backend.ts";
import type { BackendConnection, ReplySink, SendOptions } from "../../store/backend/connection.ts";
import { type BackendError, failureText } from "../../store/backend/failure.ts";
import { SURE_ARGUMENT_BYTES } from "../../store/backend/limits.ts";
import { FAILED, type RequestClient, withRoom } from "../backend-client.ts";
import { OwnState } from "./server-session.ts";

const TEXT = new TextEncoder();

export interface RequestParts {
  readonly backend: Backend;
  readonly session: { readonly protocol: 2 | 3; readonly authenticated: boolean };
  /** CLIENT PAUSE. */
  readonly state: Pick<ServingState, "refusal">;
  readonly pause: { readonly mode: string | undefined; readonly over: Promise<void> };
  /** Notes that the client waits in a command of the server, and how to let it go on; undefined: it does no more. */
  readonly setWaiting: (release: Release | undefined) => void;
}

export class ServerRequests implements ReplySink {
  readonly #client: RequestClient;
  readonly #parts: RequestParts;
  readonly #backend: Backend;
  /** Requests without a reply. */
  outstanding = 0;
  /** The shared connection that it is on: its order holds on one only. */
  #shared: BackendConnection | undefined;
  #own: OwnState | undefined;
  /** Why it has no connection of its own, to be told to the command that needs one. */
  #ownError: BackendError | undefined;
  /** The database that it has selected. */
  database = 0;
  /** MULTI could not be begun: up to EXEC nothing runs. */
  isTransactionRefused = false;
  /** A command on which the server may close the connection is under way, alone; and whether the server has said that it does. */
  #isAlone = false;
  #isCutOff = false;

  constructor(client: RequestClient, parts: RequestParts) {
    this.#client = client;
    this.#parts = parts;
    this.#backend = parts.backend;
  }

  /** The connection of its own, and what the server knows of that. */
  get own(): OwnState | undefined {
    return this.#own;
  }

  get protocol(): 2 | 3 {
    return this.#parts.session.protocol;
  }

  /** The client has chosen the other protocol, perhaps: its own connection follows. */
  followProtocol(): void {
    const protocol = this.protocol;
    if (this.#own === undefined || this.#own.protocol === protocol) return;
    this.#own.protocol = protocol;
    this.sendSilently(this.#own, ["HELLO", protocol]);
  }

  // ---- Passing on -----------------------------------------------------------------------------------------------------

  /** What the server may take for too long goes when all before it is answered, over a connection of the client's own, and the rest waits. */
  passParts(parts: readonly Uint8Array[], commands: number): boolean {
    const isAlone = parts.reduce((sum, { length }) => sum + length, 0) > SURE_ARGUMENT_BYTES;
    if (isAlone && this.outstanding !== 0) {
      this.#client.waitFor("replies");
      return false;
    }
    const connection = this.#open(commands, isAlone);
    if (connection === undefined) return false;
    if (connection === FAILED) return true;
    this.#isAlone = isAlone;
    const [first, ...others] = parts;
    this.#send(connection, commands, first!);
    for (const part of others) connection.write(part);
    return true;
  }

  /** Passes on a run of commands, or answers them; false: they must wait. */
  pass(bytes: Uint8Array, commands: number): boolean {
    if (bytes.length > SURE_ARGUMENT_BYTES) return this.passParts([bytes], commands);
    const connection = this.#open(commands);
    if (connection === undefined) return false;
    if (connection !== FAILED) this.#send(connection, commands, bytes);
    return true;
  }

  /**
   * Where the next `commands` commands go; `own`: to a connection of its own. Undefined: they must wait; FAILED: they have been
   * answered with an error.
   */
  #open(commands: number, own = false): BackendConnection | typeof FAILED | undefined {
    if (this.isTransactionRefused) {
      const error = "ERR the transaction was refused: nothing is run up to EXEC or DISCARD";
      return this.answer(error, commands) ? FAILED : undefined;
    }
    const { pause, state } = this.#parts;
    const refusal = state.refusal(true);
    if (refusal !== undefined) return this.answer(`ERR ${refusal}`, commands) ? FAILED : undefined;
    if (pause.mode !== undefined) {
      void pause.over.then(() => this.#client.goOn("pause"));
      return this.#client.waitFor("pause");
    }
    if (this.#client.isFull) return this.#client.waitFor("output");
    if (this.#isAlone) return this.#client.waitFor("replies");
    const needsOwn = own || this.#own !== undefined || this.protocol === 3 || this.database !== 0;
    let connection: BackendConnection | undefined;
    if (needsOwn) {
      const found = this.#takeOwn();
      if (found === undefined) return undefined;
      if (found === FAILED) return this.#answerFailure(commands);
      connection = found.connection;
    } else {
      if (this.#shared?.isOpen !== true) {
        // What was lost with it has been answered.
        this.#shared = this.#backend.share();
        if (this.#shared === undefined) {
          this.#ownError = this.#backend.error;
          return this.#answerFailure(commands);
        }
      }
      connection = this.#shared;
    }
    return withRoom(connection, this.#client);
  }

  /** Sends one request over the connection of its own; `sink` gets what comes back in the place of this. */
  sendOver(own: OwnState, bytes: Uint8Array, options?: SendOptions, sink: ReplySink = this): void {
    this.outstanding++;
    own.connection.send(sink, 1, bytes, options);
  }

  #send(connection: BackendConnection, commands: number, bytes: Uint8Array): void {
    if (this.#own?.isRaw === true) {
      connection.write(bytes);
      return;
    }
    this.outstanding += commands;
    connection.send(this, commands, bytes);
  }

  /** The connection of its own. Undefined: it must wait for one; FAILED: there is none, for #ownError. */
  #takeOwn(): OwnState | typeof FAILED | undefined {
    if (this.#own !== undefined) {
      if (this.#own.connection.isOpen) return this.#own;
      this.#ownError = this.#own.connection.error ?? this.#backend.error;
      return FAILED;
    }
    if (this.#ownError !== undefined) return FAILED;
    if (this.outstanding !== 0) return this.#client.waitFor("replies");
    const protocol = this.protocol;
    const idle = this.#backend.takeIdle(protocol, this.database);
    if (idle !== undefined) {
      this.#own = new OwnState(idle);
      return this.#own;
    }
    this.#backend.open(protocol, this.database).then(
      (own) => {
        if (this.#client.isClosed) this.#backend.giveBack(own);
        else this.#own = new OwnState(own);
        this.#client.goOn("connection");
      },
      (error: BackendError) => {
        this.#ownError = error;
        this.#client.goOn("connection");
      },
    );
    return this.#client.waitFor("connection");
  }

  /** The connection of its own. Undefined: the command must wait; FAILED: it has been answered. */
  openOwn(): OwnState | typeof FAILED | undefined {
    const connection = this.#open(1, true);
    return connection === undefined || connection === FAILED ? connection : this.#own!;
  }

  /** Sends a command whose reply the client does not get. */
  sendSilently(own: OwnState, request: readonly (string | number)[]): void {
    this.outstanding++;
    own.connection.send(
      {
        replies: (_, count) => {
          this.outstanding -= count;
        },
        failed: (count) => {
          this.outstanding -= count;
        },
        settled: () => this.settled(),
      },
      1,
      this.#backend.codec.writeRequest(request),
    );
  }

  // ---- What the node answers ----------------------------------------------------------------------------------------

  /** Answers an error `count` times, behind all replies; false: it must wait. */
  answer(error: string, count = 1): boolean {
    if (this.outstanding !== 0) {
      this.#client.waitFor("replies");
      return false;
    }
    return this.answerLater(error, count);
  }

  answerLater(error: string, count = 1): true {
    this.#client.reply(TEXT.encode(`-${error}\r\n`.repeat(count)));
    return true;
  }

  /** Answers that there is no connection; for each command. */
  #answerFailure(count: number): typeof FAILED {
    const error = this.#ownError ?? this.#backend.error;
    this.#ownError = undefined;
    this.#backend.counters.droppedRequests += count;
    this.answerLater(`ERR ${failureText(error)}`, count);
    if (this.#own?.connection.isOpen === false) this.#loseOwn();
    return FAILED;
  }

  // ---- What the server answers --------------------------------------------------------------------------------------

  replies(bytes: Uint8Array, count: number): void {
    this.outstanding -= count;
    if (this.#isAlone)
      this.#isCutOff = latin1(bytes, 0, Math.min(bytes.length, CUT_OFF.length)) === CUT_OFF;
    this.#client.reply(bytes);
  }

  failed(count: number, error: BackendError, torn: boolean): void {
    this.outstanding -= count;
    if (this.#client.isClosed) return;
    if (torn) this.#client.destroy();
    else if (count !== 0) this.answerLater(`ERR ${failureText(error)}`, count);
    if (this.#own?.connection.isOpen === false) this.#loseOwn();
  }

  settled(): void {
    if (this.#client.isClosed || this.outstanding !== 0) return;
    this.#isAlone = false;
    if (this.#isCutOff) {
      this.#isCutOff = false;
      this.#own?.discard();
      this.#loseOwn();
    }
    const own = this.#own;
    if (own !== undefined) {
      this.#endBlocking(own);
      if (own.isClean && this.database === 0 && this.protocol === 2) {
        this.#own = undefined;
        this.#backend.giveBack(own);
      }
    }
    this.#client.goOn("replies");
    this.#client.endWhenDone();
  }

  #endBlocking(own: OwnState): void {
    if (!own.isBlocking) return;
    own.isBlocking = false;
    this.#parts.setWaiting(undefined);
  }

  /** The server has forgotten what it knew of the client, who can only begin anew if that was anything. */
  #loseOwn(): void {
    const own = this.#own;
    this.#own = undefined;
    if (own === undefined) return;
    this.#endBlocking(own);
    if (!own.isClean) this.#client.endWith("");
  }

  /** Closes the connection of its own: the client is gone, or begins anew. */
  drop(): void {
    const own = this.#own;
    this.#own = undefined;
    own?.discard();
  }
}

/** What a server says before it closes a connection on what it has been sent. */
const CUT_OFF = "-ERR Protocol error";
