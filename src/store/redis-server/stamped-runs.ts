/**
 * Runs commands of clients in the server behind a member of a ring, and stamps what they change,
 * with nothing of another client in between.
 */
import { RingletError } from "../../base/errors.ts";
import { latin1 } from "../../base/latin1.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import type { Backend } from "../backend/backend.ts";
import type { BackendConnection } from "../backend/connection.ts";
import type { ServerHealth } from "../backend/server-health.ts";
import { codeWordOf, ServerRefusal, troubleOf } from "../backend/server-trouble.ts";
import type { Effect } from "../replication/effect.ts";
import { type Stamp, stampFrom, timeOf } from "../replication/stamp.ts";
import { effectOf, keysOf, type StampedCommand, stampOf } from "./script-answers.ts";
import { isLong, type MayRun, type ServerConnections } from "./server-connections.ts";
import { ask, isForgotten, itemsOf, type ServerScripts, textOf } from "./server-scripts.ts";

export interface StampedRunsParts {
  readonly backend: Backend;
  readonly scripts: ServerScripts;
  readonly connections: ServerConnections;
  readonly health: ServerHealth;
  /** This node's place in stamps. */
  readonly node: number;
  /** A stamp newer than every one that was minted or seen here. */
  readonly mint: () => bigint;
  readonly observe: (stamp: bigint) => boolean;
}

/** What commands have given. */
export interface StampedReplies {
  /** Undefined: a watched key has changed, and nothing was run. */
  readonly replies: readonly RespValue[] | undefined;
  readonly effects: readonly Effect[];
}

/** The server has not taken a command, and has run none of those that came with it. */
interface Refused {
  readonly refused: string;
}

/** What the script "stamp" is asked behind commands. */
interface Stamping {
  readonly keys: readonly Uint8Array[];
  readonly args: readonly (string | number)[];
}

/**
 * Commands that run others: an error with a code word of the server's may be of their own making.
 */
const SCRIPTS = /^(?:eval|fcall)/i;
const MAX_NAME_BYTES = 16;

export class StampedRuns {
  readonly #parts: StampedRunsParts;

  constructor(parts: StampedRunsParts) {
    this.#parts = parts;
  }

  /**
   * Runs one command. Rejects with ServerRefusal where the server has not, because of how it is.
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
    // What replaces whatever is there needs memory, and what was not done must get no stamp.
    if (!isFull(trouble) || command.leaves === "replaced") throw new ServerRefusal(trouble);
    return this.#atFull(command, protocol, mayRun);
  }

  /**
   * Runs several over a connection on which keys may be watched. Rejects with ServerRefusal, and
   * RingletError TRANSACTION_REFUSED: the server takes one of them not, and has run none.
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

  /** Between MULTI and EXEC. */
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
    const { values } = codec.parseReplies(bytes);
    const done = values.at(-1)!;
    const refused = values.slice(0, 1 + commands.length).find(isError) ?? (isError(done) && done);
    if (refused !== false && refused !== undefined) return { refused: textOf(refused) };
    if (done.type !== "array") return { replies: undefined, effects: [] };
    const effects = await this.#effects(connection, stamping, done.items[commands.length]!);
    return { replies: done.items.slice(0, commands.length), effects };
  }

  /**
   * At a full server that takes nothing between MULTI and EXEC, as Redis: the command by itself, so
   * that the server says whether it frees memory, and its stamping directly behind it.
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
    const { values } = codec.parseReplies(bytes);
    const effects = await this.#effects(connection, stamping, values.at(-1)!);
    return this.#answer(command, values[protocol === 3 ? 1 : 0]!, effects);
  }

  /** The reply to a command, where it is one. */
  async #answer(command: StampedCommand, reply: RespValue, effects: readonly Effect[]) {
    const trouble = isError(reply) && effects.length === 0 ? troubleOf(textOf(reply)) : undefined;
    if (trouble !== undefined && (await this.isTrouble(command.args, trouble))) {
      throw new ServerRefusal(trouble);
    }
    return { reply, effects };
  }

  /** Whether the server speaks of itself, and not a script that has given an error such a word. */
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
   * What the stamping has answered. What was changed without a stamp is stamped now, before another
   * node is told.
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
      const key = keys[Number(textOf(items[i]!)) - 1]!;
      const [kind, expiry, value] = items.slice(i + 1, i + 4);
      effects.push(effectOf(key, stamp, textOf(kind!), textOf(expiry!), value)!);
    }
    return effects;
  }
}

const MULTI = new TextEncoder().encode("*1\r\n$5\r\nMULTI\r\n");
const EXEC = new TextEncoder().encode("*1\r\n$4\r\nEXEC\r\n");

/** Whether a server has said that it has no memory left. */
export const isFull = (says: string): boolean => codeWordOf(says) === "OOM";

export const isRefusedForMemory = (error: unknown): boolean =>
  error instanceof ServerRefusal && isFull(error.message);

/** The command was run, whatever the server says now. */
function notStamped(error: unknown): never {
  if (!(error instanceof ServerRefusal)) throw error;
  throw new RingletError("SERVER_SCRIPT", `the backend replied: ${error.message}`);
}

const isError = ({ type }: RespValue): boolean => type === "error";
const errorOf = (text: string): RespValue => ({ type: "error", text });
