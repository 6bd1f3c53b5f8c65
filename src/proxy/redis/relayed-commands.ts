// Splits a RESP client's input in proxy mode into runs of ordinary commands, single commands that
// need special handling, and invalid input.

import type { Backend } from "../../backend/backend.ts";
import { concat } from "../../codec/concat.ts";
import { type CommandRest, type CommandRun, INLINE_COMMAND } from "../../codec/resp-relay.ts";
import type { ClientRequests, RequestClient } from "../backend-client.ts";
import type { HeldRequests } from "../held-requests.ts";

/** Handles the commands of one client. */
export interface CommandRequests
  extends Pick<ClientRequests<CommandRun>, "outstanding" | "isBlocking" | "isRaw" | "drop"> {
  /** Starts or answers a run of ordinary commands. Returns false if they must wait. */
  pass(bytes: Uint8Array, commands: number): boolean;
  /** Like pass(), for a single long command. */
  passLong(parts: () => readonly Uint8Array[]): boolean;
  /** Runs a special command, identified by its relay number. Returns false if it must wait. */
  perform(number: number, args: readonly Uint8Array[], bytes: Uint8Array): boolean;
  /** Lets the node answer a command, after all earlier replies. Returns false if it must wait. */
  answerHere(bytes: Uint8Array): boolean;
}

export interface RelayedCommandsParts {
  readonly session: { readonly authenticated: boolean };
  readonly codec: Backend["codec"];
  readonly counter: CommandCounter;
}

/** Counts a client's commands for CLIENT LIST. The node counts those that it answers itself. */
export interface CommandCounter {
  total(): number;
  /** The last of the commands starts at `lastAt`. Only its name must be complete. */
  add(commands: number, requests: Uint8Array, lastAt: number): void;
}

/** The number of leading bytes that are enough to read a command's name. */
const HEAD_BYTES = 128;

export class RelayedCommands implements ClientRequests<CommandRun> {
  readonly tooLong = "-ERR Protocol error: the command is longer than the limit of a request\r\n";
  readonly #requests: CommandRequests;
  readonly #client: RequestClient;
  readonly #session: RelayedCommandsParts["session"];
  readonly #codec: Backend["codec"];
  readonly #counter: CommandCounter;

  constructor(requests: CommandRequests, client: RequestClient, parts: RelayedCommandsParts) {
    this.#requests = requests;
    this.#client = client;
    this.#session = parts.session;
    this.#codec = parts.codec;
    this.#counter = parts.counter;
  }

  get outstanding(): number {
    return this.#requests.outstanding;
  }

  get isBlocking(): boolean {
    return this.#requests.isBlocking;
  }

  get isRaw(): boolean {
    return this.#requests.isRaw;
  }

  read(bytes: Uint8Array, at: number, limit: number): CommandRun {
    const isStranger = !this.#session.authenticated;
    return this.#codec.relay.commands(bytes, at, limit, isStranger, isStranger);
  }

  pass(bytes: Uint8Array, { commands, lastAt }: CommandRun): boolean {
    // Empty arrays are not commands and get no reply.
    if (commands === 0) return true;
    const isPassed = this.#requests.pass(bytes, commands);
    if (isPassed) this.#counter.add(commands, bytes, lastAt);
    return isPassed;
  }

  perform(bytes: Uint8Array, { status, name }: CommandRun): boolean {
    if (status === "error") return this.#refuse(bytes);
    return this.#session.authenticated
      ? this.#perform(name, bytes)
      : this.#requests.answerHere(bytes);
  }

  passLong(held: HeldRequests, end: number): boolean {
    const requests = this.#requests;
    const head = held.head(HEAD_BYTES);
    const number = this.#codec.relay.nameOf(head);
    if (number !== 0) return this.#perform(number, concat(held.peek(end)));
    const isPassed = requests.passLong(() => held.peek(end));
    if (isPassed) this.#counter.add(1, head, 0);
    return isPassed;
  }

  rest(bytes: Uint8Array, left: number): CommandRest {
    return this.#codec.relay.rest(bytes, left);
  }

  refuseLong(): boolean {
    this.#client.endWith("-ERR Protocol error: expected CR LF after bulk string\r\n");
    return false;
  }

  drop(): void {
    this.#requests.drop();
  }

  /** Runs one command by its relay number. An inline command is first converted to an array. */
  #perform(number: number, bytes: Uint8Array): boolean {
    const codec = this.#codec;
    const args = codec.parseRequests(bytes).commands[0];
    if (args === undefined) return true;
    const request = number === INLINE_COMMAND ? codec.writeRequest(args) : bytes;
    const known = number === INLINE_COMMAND ? codec.relay.nameOf(request) : number;
    const before = this.#counter.total();
    const hasRun =
      known === 0 ? this.#requests.pass(request, 1) : this.#requests.perform(known, args, request);
    if (hasRun && this.#counter.total() === before) this.#counter.add(1, request, 0);
    return hasRun;
  }

  /**
   * Passes invalid input to the node, which reports the protocol error and closes the connection.
   */
  #refuse(bytes: Uint8Array): boolean {
    if (!this.#requests.answerHere(bytes)) return false;
    this.#client.endWith("");
    return true;
  }
}
