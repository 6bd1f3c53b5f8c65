/**
 * Runs client commands on a ring member's backend and stamps the keys that they change. No other
 * client's command runs between a command and its stamping.
 */
import { RingletError } from "../../base/errors.ts";
import { latin1 } from "../../base/latin1.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import type { Effect } from "../../store/replication/effect.ts";
import { type Stamp, stampFrom, timeOf } from "../../store/replication/stamp.ts";
import type { Backend } from "../backend.ts";
import type { BackendConnection } from "../connection.ts";
import type { ServerHealth } from "../server-health.ts";
import { codeWordOf, ServerRefusal, troubleOf } from "../server-trouble.ts";
import { commandReplies, transactionReplies } from "./command-replies.ts";
import { effectOf, keysOf, type StampedCommand, stampOf } from "./script-answers.ts";
import { isLong, type MayRun, type ServerConnections } from "./server-connections.ts";
import { ask, isForgotten, itemsOf, type ServerScripts, scalarText } from "./server-scripts.ts";

export interface StampedRunsParts {
  readonly backend: Backend;
  readonly scripts: ServerScripts;
  readonly connections: ServerConnections;
  readonly health: ServerHealth;
  /** The node number that this node uses in stamps. */
  readonly node: number;
  /** Returns a stamp newer than every stamp that this node has generated or seen. */
  readonly mint: () => bigint;
  readonly observe: (stamp: bigint) => boolean;
}

/** The replies and effects of a group of commands. */
export interface StampedReplies {
  /** Undefined if a watched key changed, in which case nothing was run. */
  readonly replies: readonly RespValue[] | undefined;
  readonly effects: readonly Effect[];
}

/** The backend refused one command of a transaction, and ran none of its commands. */
interface Refused {
  readonly refused: string;
}

/** The keys and arguments of the "stamp" script that follows the commands. */
interface Stamping {
  readonly keys: readonly Uint8Array[];
  readonly args: readonly (string | number)[];
}

/**
 * Matches commands that run scripts. A script can return any error, so an error code from these
 * commands does not necessarily describe the backend's state.
 */
const SCRIPTS = /^(?:eval|fcall)/i;
const MAX_NAME_BYTES = 16;

export class StampedRuns {
  readonly #parts: StampedRunsParts;

  constructor(parts: StampedRunsParts) {
    this.#parts = parts;
  }

  /**
   * Runs one command. Rejects with ServerRefusal if the backend's state prevents it from running.
   */
  async one(
    command: StampedCommand,
    protocol: 2 | 3,
    mayRun?: MayRun,
  ): Promise<{ readonly reply: RespValue; readonly effects: readonly Effect[] }> {
    const { connections, health } = this.#parts;
    const run = (connection: BackendConnection) => this.#together(connection, [command]);
    const ran = isLong(command.args)
      ? await connections.alone(command.args, protocol, mayRun, run)
      : await run(await connections.take(protocol, mayRun));
    if (!("refused" in ran)) return this.#answer(command, ran.replies![0]!, ran.effects);
    const trouble = troubleOf(ran.refused);
    if (trouble === undefined) return { reply: errorOf(ran.refused), effects: [] };
    health.heard(trouble);
    // Do not retry an unconditional write on a full backend. It needs memory, and its keys would be
    // stamped even if it failed.
    if (!isFull(trouble) || command.leaves === "replaced") throw new ServerRefusal(trouble);
    return this.#atFull(command, protocol, mayRun);
  }

  /**
   * Runs several commands as a transaction, on a connection that may be watching keys. Rejects with
   * ServerRefusal, or with RingletError TRANSACTION_REFUSED if the backend refused one of the
   * commands and therefore ran none.
   */
  async several(
    connection: BackendConnection,
    commands: readonly StampedCommand[],
  ): Promise<StampedReplies> {
    const ran = await this.#together(connection, commands);
    if (!("refused" in ran)) return ran;
    const trouble = troubleOf(ran.refused);
    if (trouble === undefined) {
      throw new RingletError("TRANSACTION_REFUSED", `EXECABORT nothing was run: ${ran.refused}`);
    }
    this.#parts.health.heard(trouble);
    throw new ServerRefusal(trouble);
  }

  /** Runs the commands and the "stamp" script between MULTI and EXEC. */
  async #together(
    connection: BackendConnection,
    commands: readonly StampedCommand[],
  ): Promise<StampedReplies | Refused> {
    const { codec } = this.#parts.backend;
    const stamping = this.#stamping(commands);
    const bytes = await ask(connection, [
      MULTI,
      ...commands.map(({ args }) => codec.writeRequest(args)),
      this.#parts.scripts.request("stamp", stamping.keys, stamping.args),
      EXEC,
    ]);
    const values = transactionReplies(codec, bytes);
    const done = values.at(-1)!;
    const refused = values.slice(0, 1 + commands.length).find(isError) ?? (isError(done) && done);
    if (refused !== false && refused !== undefined) return { refused: scalarText(refused) };
    if (done.type !== "array") return { replies: undefined, effects: [] };
    const effects = await this.#effects(connection, stamping, done.items[commands.length]!);
    return { replies: done.items.slice(0, commands.length), effects };
  }

  /**
   * Runs a command on a full backend that, like Redis, queues nothing between MULTI and EXEC. The
   * command is sent outside a transaction, so that the backend decides whether to allow it, and the
   * "stamp" script is sent directly after it.
   */
  async #atFull(command: StampedCommand, protocol: 2 | 3, mayRun?: MayRun) {
    const { backend, connections, scripts } = this.#parts;
    const { codec } = backend;
    const connection = await connections.takeOnly();
    mayRun?.();
    const stamping = this.#stamping([command]);
    const request = codec.writeRequest(command.args);
    const hello = (version: 2 | 3) => codec.writeRequest(["HELLO", version]);
    const bytes = await ask(connection, [
      ...(protocol === 3 ? [hello(3), request, hello(2)] : [request]),
      scripts.request("stamp", stamping.keys, stamping.args),
    ]);
    const values = commandReplies(codec, bytes);
    const effects = await this.#effects(connection, stamping, values.at(-1)!);
    return this.#answer(command, values[protocol === 3 ? 1 : 0]!, effects);
  }

  /**
   * Returns a command's result. Throws ServerRefusal if the reply describes the backend's state.
   */
  async #answer(command: StampedCommand, reply: RespValue, effects: readonly Effect[]) {
    const trouble =
      isError(reply) && effects.length === 0 ? troubleOf(scalarText(reply)) : undefined;
    if (trouble !== undefined && (await this.isTrouble(command.args, trouble))) {
      throw new ServerRefusal(trouble);
    }
    return { reply, effects };
  }

  /**
   * Returns true if an error describes the backend's state, rather than coming from a script that
   * used the same error code.
   */
  async isTrouble(args: readonly Uint8Array[], says: string): Promise<boolean> {
    const { health } = this.#parts;
    const name = args[0]!;
    if (!SCRIPTS.test(latin1(name, 0, Math.min(name.length, MAX_NAME_BYTES)))) {
      health.heard(says);
      return true;
    }
    await health.check();
    return codeWordOf(health.trouble?.says ?? "") === codeWordOf(says);
  }

  #stamping(commands: readonly StampedCommand[]): Stamping {
    const { node, mint } = this.#parts;
    const stamp = stampFrom(BigInt.asUintN(64, mint()), node);
    const { keys, marks } = keysOf(commands);
    return { keys, args: [stamp.ms, stamp.tail, node, marks] };
  }

  /**
   * Converts the reply of the "stamp" script to effects. If the backend no longer had the script,
   * the changes are stamped now, before they are sent to other nodes.
   */
  async #effects(
    connection: BackendConnection,
    { keys, args }: Stamping,
    answer: RespValue,
  ): Promise<readonly Effect[]> {
    const items = isForgotten(answer)
      ? await this.#parts.scripts.run(connection, "stamp", keys, args).catch(notStamped)
      : itemsOf(answer);
    const stamp: Stamp = stampOf(items);
    this.#parts.observe(timeOf(stamp));
    const effects: Effect[] = [];
    for (let i = 2; i < items.length; i += 4) {
      const key = keys[Number(scalarText(items[i]!)) - 1]!;
      const [kind, expiry, value] = items.slice(i + 1, i + 4);
      effects.push(effectOf(key, stamp, scalarText(kind!), scalarText(expiry!), value)!);
    }
    return effects;
  }
}

const MULTI = new TextEncoder().encode("*1\r\n$5\r\nMULTI\r\n");
const EXEC = new TextEncoder().encode("*1\r\n$4\r\nEXEC\r\n");

/** Returns true if an error message says that the backend is out of memory. */
export const isFull = (says: string): boolean => codeWordOf(says) === "OOM";

export const isRefusedForMemory = (error: unknown): boolean =>
  error instanceof ServerRefusal && isFull(error.message);

/**
 * Converts a ServerRefusal during stamping to SERVER_SCRIPT, because the command has already run.
 */
function notStamped(error: unknown): never {
  if (!(error instanceof ServerRefusal)) throw error;
  throw new RingletError("SERVER_SCRIPT", `the backend replied: ${error.message}`);
}

const isError = ({ type }: RespValue): boolean => type === "error";
const errorOf = (text: string): RespValue => ({ type: "error", text });
