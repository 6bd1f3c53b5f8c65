// Handles one client's requests in a ring with Redis backends. Each command is routed by its keys.
// Commands on the same key run in sequence and all others run concurrently. Replies are sent in
// request order.

import type { Backend } from "../../backend/backend.ts";
import type { TimeoutRuntime } from "../../base/application-time.ts";
import { TRANSACTION_COMMANDS } from "../../base/generated/commands.ts";
import { latin1 } from "../../base/latin1.ts";
import { decodeUtf8 } from "../../base/utf8.ts";
import { concat } from "../../codec/concat.ts";
import type { Release } from "../../engine/client.ts";
import { fitsArity } from "../../engine/command-table.ts";
import { errorReply } from "../../engine/encoded-replies.ts";
import { markRefusal } from "../../engine/refusals.ts";
import type { CommandTable, KeyspaceCommand } from "../../ring/commands/local-commands.ts";
import type { ClientState } from "../../server/client-state.ts";
import { setReplies } from "../../server/commands/client/reply.ts";
import type { RingKeyspace, SessionOptions } from "../../server/ring-keyspace.ts";
import type { ServingState } from "../../server/serving-state.ts";
import { wrongArity } from "../../store/command.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import type { CommandWay } from "../../store/other-engines.ts";
import type { RequestClient } from "../backend-client.ts";
import type { CommandRequests } from "../redis/relayed-commands.ts";
import { WrittenKeys } from "./recent-writes.ts";
import { isRefusedInRing, RING_NAMED_COMMANDS, refusalInRing } from "./ring-named-commands.ts";
import { CommandOrder } from "./ring-order.ts";
import { RingReplies } from "./ring-replies.ts";
import { RingSubscriptions } from "./ring-subscriptions.ts";
import { type LaterAnswer, notInTransaction, RingTransaction } from "./ring-transaction.ts";
import { RingWait, type WaitingCommand, waitForReplicas, waitingCommand } from "./ring-waits.ts";

export interface RingRequestParts {
  readonly backend: Pick<Backend, "closeWhenDown" | "codec" | "open">;
  readonly ring: RingKeyspace;
  readonly session: SessionOptions & Pick<ClientState, "replies" | "setHostOnly" | "origin">;
  readonly commands: CommandTable;
  readonly state: Pick<ServingState, "refusal">;
  /** The CLIENT PAUSE state. */
  readonly pause: { readonly mode: string | undefined; readonly over: Promise<void> };
  /** Returns the maximum bytes that a client may queue between MULTI and EXEC. */
  readonly maxTransactionBytes: () => number;
  /** Returns the polling interval of blocking commands, in ms. */
  readonly blockedRetryMs: () => number;
  readonly runtime: TimeoutRuntime;
  /** Marks the client as blocked, with a function that unblocks it. Undefined clears the mark. */
  readonly setWaiting: (release: Release | undefined, timeoutMs?: number) => void;
  /** Runs a task later in the current event loop turn. */
  readonly later: (task: () => void) => void;
}

/** The maximum number of in-flight requests per client. Further requests wait. */
export const MAX_RUNNING_REQUESTS = 4096;

const TEXT = new TextEncoder();
const OK = TEXT.encode("+OK\r\n");
/** The kinds of special commands that are allowed between MULTI and EXEC. */
const IN_TRANSACTION: ReadonlySet<CommandWay> = new Set([
  ...(["multi", "end", "watch", "read", "blocking"] as const),
]);
/** Returns true for QUIT and RESET, which are allowed in any state. */
const endsAll = (name: string, way: CommandWay): boolean =>
  way === "local" && TRANSACTION_COMMANDS.includes(name);

export class RingRequests implements CommandRequests {
  readonly isRaw = false;
  readonly #client: RequestClient;
  readonly #parts: RingRequestParts;
  readonly #replies: RingReplies;
  readonly #written = new WrittenKeys();
  readonly #order = new CommandOrder();
  readonly #subscriptions: RingSubscriptions;
  readonly #transaction: RingTransaction;
  /** The blocking command in progress, if any. */
  #blocked: RingWait | undefined;

  constructor(client: RequestClient, parts: RingRequestParts) {
    this.#client = client;
    this.#parts = parts;
    this.#replies = new RingReplies({
      takeSilence: () => this.#takeSilence(),
      later: parts.later,
      send: (replies) => this.#send(replies),
    });
    this.#transaction = new RingTransaction({ ...parts, order: this.#order });
    this.#subscriptions = new RingSubscriptions(client, parts);
  }

  get isBlocking(): boolean {
    return this.#blocked !== undefined;
  }

  get outstanding(): number {
    return this.#replies.outstanding + this.#subscriptions.outstanding;
  }

  pass(bytes: Uint8Array, _commands: number): boolean {
    if (!this.#mayBegin()) return false;
    // Copy the bytes, because the arguments outlive this call.
    for (const args of this.#parts.backend.codec.parseRequests(bytes.slice()).commands)
      this.#begin(args);
    return true;
  }

  passLong(parts: () => readonly Uint8Array[]): boolean {
    return this.pass(concat(parts()), 1);
  }

  perform(number: number, args: readonly Uint8Array[], bytes: Uint8Array): boolean {
    const [name, way] = RING_NAMED_COMMANDS[number - 1]!;
    if (way === "stream") return this.#listen(name, bytes);
    if (!this.#mayBegin()) return false;
    const word = (index: number) => decodeUtf8(args[index] ?? NOTHING).toLowerCase();
    if (this.#subscriptions.isExclusive && !endsAll(name, way)) {
      if (name !== "ping") return this.#answerError(whileSubscribed(name));
      return this.#answer(concat([PONG, ...bulk(args[1] ?? NOTHING)]));
    }
    const { isOpen } = this.#transaction;
    if (isOpen && !IN_TRANSACTION.has(way) && !endsAll(name, way)) {
      this.#transaction.break();
      return this.#answerError(notInTransaction(name));
    }
    // Copy the arguments, because they outlive this call.
    const readWaiting = () =>
      waitingCommand(
        this.#parts.commands.get(name)!,
        args.map((argument) => argument.slice()),
      );
    switch (way) {
      case "local":
        if (name === "hello" && args.length > 1) return this.#greet(bytes);
        return this.answerHere(bytes, name);
      case "client":
        if (!isRefusedInRing(name, word(1))) return this.answerHere(bytes);
        return this.#answerError(refusalInRing(`client ${word(1)}`));
      case "info":
        return this.answerHere(bytes);
      case "select":
        if (args.length === 2 && word(1) === "0") return this.#answer(OK);
        return this.#answerError(ONE_DATABASE);
      case "read":
        if (!args.some((_, index) => word(index) === "block")) return this.pass(bytes, 1);
        return isOpen ? this.pass(bytes, 1) : this.#wait(name, readWaiting);
      case "blocking":
        // The backend does not block inside a transaction.
        return isOpen ? this.pass(bytes, 1) : this.#wait(name, readWaiting);
      case "kill":
        if (this.#runsOnServers(name, word(1))) return this.pass(bytes, 1);
        return this.#answerError(refusalInRing(`${name} ${word(1)}`.trimEnd()));
      case "wait":
        return this.#wait(name, () => waitForReplicas(args, this.#written.all));
      case "multi":
        return this.#answer(this.#transaction.begin(args));
      case "watch":
        return this.#answerWith(this.#transaction.watch(args));
      case "unwatch":
        this.#transaction.clear();
        return this.#answer(OK);
      case "end":
        return name === "exec"
          ? this.#run(this.#transaction.run())
          : this.#answer(this.#transaction.discard());
      default:
        return this.#answerError(refusalInRing(name));
    }
  }

  /** Returns true if a SCRIPT or FUNCTION subcommand is forwarded to the backends. */
  #runsOnServers(name: string, subcommand: string): boolean {
    const { subcommands = {} } = this.#parts.commands.get(name)?.command.redisServer ?? {};
    return Object.hasOwn(subcommands, subcommand) && subcommands[subcommand] === true;
  }

  answerHere(bytes: Uint8Array, name = ""): boolean {
    if (this.outstanding !== 0) {
      this.#client.waitFor("replies");
      return false;
    }
    if (name === "reset") {
      this.#transaction.clear();
      this.#subscriptions.drop();
      this.#client.isSubscribed = false;
    }
    this.#client.answerHere(bytes);
    return true;
  }

  drop(): void {
    this.#replies.drop();
    this.#order.clear();
    this.#subscriptions.drop();
    this.#blocked?.end("timeout");
  }

  /** Handles HELLO with a protocol version. */
  #greet(bytes: Uint8Array): boolean {
    return this.#subscriptions.isActive ? this.#answerError(LISTENS) : this.answerHere(bytes);
  }

  /** Handles the subscribe and unsubscribe commands, after all earlier replies. */
  #listen(name: string, bytes: Uint8Array): boolean {
    if (this.#transaction.isOpen) {
      this.#transaction.break();
      return this.#answerError(notInTransaction(name));
    }
    if (this.#replies.outstanding !== 0) {
      this.#client.waitFor("replies");
      return false;
    }
    return this.#subscriptions.change(bytes);
  }

  /** Starts a blocking command. The client's later commands wait until it finishes. */
  #wait(name: string, read: () => WaitingCommand | string): boolean {
    if (this.#transaction.isOpen) {
      this.#transaction.break();
      return this.#answerError(notInTransaction(name));
    }
    if (this.outstanding !== 0) {
      this.#client.waitFor("replies");
      return false;
    }
    const command = read();
    if (typeof command === "string") return this.#answerError(command);
    const { commands, ring, session, setWaiting } = this.#parts;
    const run = async (tried: string, rest: readonly Uint8Array[]): Promise<Uint8Array> => {
      const found = commands.get(tried);
      if (found?.writes) this.#written.note(keysOf(found, rest));
      const reply = await ring.runFor(session, tried, rest, undefined);
      return reply ?? errorReply(namesNoKey(tried));
    };
    const { codec } = this.#parts.backend;
    const wait = new RingWait(command, { ...this.#parts, codec, run });
    this.#blocked = wait;
    setWaiting((reason) => wait.end(reason), command.timeoutMs);
    const found = wait.reply.finally(() => {
      this.#blocked = undefined;
      setWaiting(undefined);
    });
    return this.#answerLater([], found);
  }

  /** Returns true if a request can start now. Otherwise suspends the client. */
  #mayBegin(): boolean {
    if (this.isBlocking || this.#subscriptions.outstanding !== 0) {
      this.#client.waitFor("replies");
      return false;
    }
    const { pause } = this.#parts;
    if (pause.mode !== undefined) {
      void pause.over.then(() => this.#client.goOn("pause"));
      this.#client.waitFor("pause");
      return false;
    }
    if (this.#client.isFull) this.#client.waitFor("output");
    else if (this.#replies.outstanding >= MAX_RUNNING_REQUESTS) this.#client.waitFor("room");
    else return true;
    return false;
  }

  #begin(args: readonly Uint8Array[]): void {
    const { commands, ring, session } = this.#parts;
    const found = commands.find(args);
    const refusal = this.#refusalOf(found, args);
    if (found === undefined || refusal !== undefined) {
      this.#transaction.break();
      this.#answerError(refusal!);
      return;
    }
    const { name } = found;
    if (this.#subscriptions.isExclusive) {
      this.#answerError(whileSubscribed(name));
      return;
    }
    const keys = keysOf(found, args);
    if (this.#transaction.isOpen) {
      this.#answer(this.#transaction.queue(found, args, keys));
      return;
    }
    const order = this.#order;
    const isWide = keys.length === 0;
    if (found.writes) this.#written.note(keys);
    const earlier = isWide ? order.beforeAll() : order.before(keys);
    const reply = ring.runFor(session, name, args, earlier);
    if (reply === undefined) this.#answerError(namesNoKey(name));
    else this.#answerLater(keys, reply, isWide && found.writes);
  }

  /** Returns the error for a command that may not run, or undefined if it may. */
  #refusalOf(found: KeyspaceCommand | undefined, args: readonly Uint8Array[]): string | undefined {
    if (found === undefined) return refusalInRing(latin1(args[0]!.subarray(0, SHOWN_BYTES)));
    if (!fitsArity(found.command, args.length)) return wrongArity(found.name).message;
    const refusal = this.#parts.state.refusal(found.writes);
    return refusal === undefined ? undefined : `ERR ${refusal}`;
  }

  /**
   * Reserves a slot for a pending reply. Later commands on `keys` wait for it, or all later
   * commands if `isForAll` is set.
   */
  #answerLater(keys: readonly string[], reply: Promise<Uint8Array>, isForAll = false): true {
    const slot = this.#replies.add();
    const failed = (error: unknown) => errorReply(`ERR internal error: ${String(error)}`);
    const done = reply.catch(failed).then((bytes) => {
      markRefusal(this.#parts.session.origin, bytes);
      this.#replies.fulfil(slot, bytes);
    });
    this.#order.begun(keys, done);
    if (isForAll) this.#order.begunForAll(done);
    return true;
  }

  #run(transaction: Uint8Array | LaterAnswer): true {
    if (!(transaction instanceof Uint8Array)) this.#written.note(transaction.keys);
    return this.#answerWith(transaction);
  }

  #answerWith(answer: Uint8Array | LaterAnswer): true {
    if (answer instanceof Uint8Array) return this.#answer(answer);
    return this.#answerLater(answer.keys, answer.reply);
  }

  /**
   * Returns true if the next reply is suppressed. CLIENT REPLY SKIP applies to one command only.
   */
  #takeSilence(): boolean {
    const { session } = this.#parts;
    if (session.replies === "on") return false;
    if (session.replies !== "off") setReplies(session, "on");
    return true;
  }

  #send(replies: Uint8Array): void {
    if (this.#client.isClosed) return;
    if (replies.length !== 0) this.#client.reply(replies);
    const { outstanding } = this.#replies;
    if (outstanding < MAX_RUNNING_REQUESTS) this.#client.goOn("room");
    if (outstanding !== 0) return;
    this.#order.clear();
    this.#client.goOn("replies");
    this.#client.endWhenDone();
  }

  #answerError(text: string): true {
    return this.#answer(errorReply(text));
  }

  /** Queues a reply after those of the in-flight commands. */
  #answer(reply: Uint8Array): true {
    const slot = this.#replies.add();
    this.#replies.fulfil(slot, reply);
    return true;
  }
}

const NOTHING = new Uint8Array(0);
const NAME_KEYS =
  "In a ring, a command is routed by its keys: pass the number of keys and their names";
/** The maximum bytes of an unknown command's name in an error message. */
const SHOWN_BYTES = 64;
const PONG = TEXT.encode("*2\r\n$4\r\npong\r\n");
const LISTENS =
  "ERR the protocol cannot be changed while there are subscriptions: unsubscribe first";
const ONE_DATABASE = "ERR DB index is out of range: a ring in proxy mode has only database 0";

const namesNoKey = (name: string): string =>
  `ERR '${name}' names no key: nothing was done. ${NAME_KEYS}`;

/** Returns the keys of a command as latin1 strings. */
const keysOf = ({ command }: KeyspaceCommand, args: readonly Uint8Array[]): string[] =>
  keyIndexes(command, args).map((index) => latin1(args[index]!));

/** Returns the same error text as Redis. */
const whileSubscribed = (name: string): string =>
  `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`;

const bulk = (bytes: Uint8Array): readonly Uint8Array[] => [
  TEXT.encode(`$${bytes.length}\r\n`),
  bytes,
  TEXT.encode("\r\n"),
];
