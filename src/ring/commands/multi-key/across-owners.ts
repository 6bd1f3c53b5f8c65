/**
 * Runs commands whose keys have different owners, where that is possible without a write that
 * would have to be atomic across owners:
 *
 * - MGET, DEL and similar commands are split by owner.
 * - LMPOP, BLPOP and similar commands try their keys in order, and pop from only one of them.
 * - XREAD and XREADGROUP read each stream separately.
 *
 * The command's row says which of these applies (`ring.merge`). Other read-only commands gather
 * their inputs instead (gathered-reads.ts).
 */
import { fromLatin1 } from "../../../base/latin1.ts";
import { HALF_WRITTEN } from "../../../base/outcome-texts.ts";
import type { Merge, Part } from "../../../cluster/command-keys.ts";
import type { RingPort } from "../../../cluster/ring-api.ts";
import { concat } from "../../../codec/concat.ts";
import { isError, isNull, withMore } from "../../../engine/encoded-replies.ts";
import { syntaxError, wrongArity } from "../../../store/command.ts";
import { keyIndexes } from "../../../store/key-indexes.ts";
import type { ReplicaCommand } from "../requests/own-copy.ts";
import { mergeReplies } from "./reply-parts.ts";

/** A command before it has been assigned to a replica set. */
export type Unplaced = Pick<ReplicaCommand, "found" | "args" | "options" | "deadline" | "queue">;

/** Runs a command on the replicas of its keys. A failure becomes an error reply. */
export type RunPart = (command: ReplicaCommand) => Promise<Uint8Array>;

/** Ways of splitting in which all parts are sent at once. */
export const IN_ONE_STEP: ReadonlySet<string | undefined> = new Set(["sum", "items", "ok"]);

export class AcrossOwners {
  readonly #port: RingPort;
  readonly #run: RunPart;

  constructor(port: RingPort, run: RunPart) {
    this.#port = port;
    this.#run = run;
  }

  /** Returns the reply, or undefined if the command cannot be split. */
  split(command: Unplaced, parts: readonly Part[]): Promise<Uint8Array> | undefined {
    // Only one part would notice that the last key has no value, and the others would be written.
    const { step } = command.found.command.keys;
    if (step > 1 && (command.args.length - 1) % step !== 0) throw wrongArity(command.found.name);
    const merge = command.found.command.ring?.merge;
    switch (merge) {
      case undefined:
        return undefined;
      case "first":
        return this.#popFirst(command);
      case "streams":
        return this.#readStreams(command);
      default:
        return this.#runAll(command, parts, merge);
    }
  }

  async #runAll(command: Unplaced, parts: readonly Part[], merge: Merge): Promise<Uint8Array> {
    const { found, options, deadline, queue } = command;
    const replies = await Promise.all(
      parts.map(({ args, keys, set }) =>
        this.#run({ found, args, keys, set, options, deadline, queue }),
      ),
    );
    const reply = mergeReplies(merge, parts, replies);
    const isHalf = found.writes && isError(reply) && !replies.every(isError);
    return isHalf ? withMore(reply, HALF_WRITTEN) : reply;
  }

  /** Returns the first reply that is not null, which may be an error. */
  async #popFirst(command: Unplaced): Promise<Uint8Array> {
    const { found, args } = command;
    const indexes = keyIndexes(found.command, args);
    const before = args.slice(0, indexes[0]);
    // The keys of LMPOP and its relatives follow their count.
    if (found.command.findKeys !== undefined) before[before.length - 1] = fromLatin1("1");
    const after = args.slice(indexes.at(-1)! + 1);
    // Without its direction, a pop of one key would have too few arguments to be forwarded.
    if (after.length === 0) throw syntaxError();
    let reply!: Uint8Array;
    for (const index of indexes) {
      reply = await this.#runOn(args[index]!, command, [...before, args[index]!, ...after]);
      if (!isNull(reply)) break;
    }
    return reply;
  }

  async #readStreams(command: Unplaced): Promise<Uint8Array> {
    const { found, args, options } = command;
    const indexes = keyIndexes(found.command, args);
    const before = args.slice(0, indexes[0]);
    // A stream without an ID produces the error for an unbalanced list.
    const isBalanced = before.length + indexes.length * 2 === args.length;
    if (!isBalanced) {
      const key = args[indexes[0]!]!;
      return this.#runOn(key, command, [...before, key, key, key]);
    }
    const replies = await Promise.all(
      indexes.map((index) =>
        this.#runOn(args[index]!, command, [
          ...before,
          args[index]!,
          args[index + indexes.length]!,
        ]),
      ),
    );
    const failed = replies.find(isError);
    const streams = replies.filter((reply) => !isError(reply) && !isNull(reply));
    if (streams.length === 0) return failed ?? replies[0]!;
    // Entries that XREADGROUP has read are pending, so they are returned despite an error.
    if (failed !== undefined && !found.writes) return failed;
    const header = fromLatin1(`${options.protocol === 3 ? "%" : "*"}${streams.length}\r\n`);
    return concat([header, ...streams.map((reply) => reply.subarray(HEADER_OF_ONE_BYTES))]);
  }

  #runOn(key: Uint8Array, command: Unplaced, args: readonly Uint8Array[]): Promise<Uint8Array> {
    return this.#run({ ...command, args, keys: [key], set: this.#port.replicasOf(key) });
  }
}

/** The length of "*1\r\n" and of "%1\r\n". */
const HEADER_OF_ONE_BYTES = 4;
