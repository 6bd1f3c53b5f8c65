/**
 * Decides which keys a script in a ring may use: keys that the member which runs the script holds,
 * and whose newest value that member has read. Above DC_ONE, these are the keys that the script
 * was called with. DC_ONE reads nothing first, so any key with the same owners is allowed. The
 * same holds at every level for keys with one replica.
 */
import type { Advice } from "../../base/advice.ts";
import { latin1 } from "../../base/latin1.ts";
import {
  isSameSet,
  ownersOfAll,
  patternsIn,
  patternsStayIn,
  type Route,
} from "../../cluster/command-keys.ts";
import type { ReplicaSet } from "../../cluster/placement/topology.ts";
import type { ConsistencyLevel } from "../../cluster/quorum/levels.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import type { Arguments } from "../../store/arguments.ts";
import type { Command } from "../../store/command.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import { isReplicated } from "./record-size.ts";

export interface ScriptReachParts {
  readonly route: Route;
  /** The replicas of the script's keys. Undefined if it has none, and no member holds all keys. */
  readonly set: ReplicaSet | undefined;
  readonly keys: readonly Uint8Array[];
  readonly database: number;
  readonly level: ConsistencyLevel;
  /** The encoded permissions of a restricted client, for the commands that its scripts call. */
  readonly permissions?: string | undefined;
  /** True if the script runs in SoleReplica.run(), where the kernel checks its keys. */
  readonly isSole?: boolean;
}

/** Returns false if scripts can use only the keys that they are called with. */
export function allowsUndeclaredKeys({
  set,
  level,
}: Pick<ScriptReachParts, "set" | "level">): boolean {
  return level === "DC_ONE" || set?.local.length === 1;
}

const MAX_COMPARED_KEYS = 8;

export class ScriptReach {
  readonly #parts: ScriptReachParts;
  /** The keys as strings, if there are too many to compare them one by one. */
  readonly #named: ReadonlySet<string> | undefined;

  constructor(parts: ScriptReachParts) {
    this.#parts = parts;
    const { keys } = parts;
    this.#named =
      keys.length > MAX_COMPARED_KEYS ? new Set(keys.map((key) => latin1(key))) : undefined;
  }

  /** The keys that the script was called with, their database, and its consistency level. */
  get declared(): Pick<ScriptReachParts, "keys" | "database" | "level"> {
    return this.#parts;
  }

  get permissions(): string | undefined {
    return this.#parts.permissions;
  }

  /** True if the script's writes are sent to other members. */
  get isReplicated(): boolean {
    return isReplicated(this.#parts.set);
  }

  /** Returns true if the script may call the kernel without refusal(). */
  mayCallKernel(port: RingPort): boolean {
    return this.#parts.isSole === true || this.#isUnrestricted(port);
  }

  /** Returns true if the script may use every key, so that its commands need no check. */
  #isUnrestricted(port: RingPort): boolean {
    const { set, level } = this.#parts;
    return level === "DC_ONE" && set !== undefined && ownersOfAll(port) !== undefined;
  }

  /** Returns the error reply if the script may not call a command. */
  refusal(
    port: RingPort,
    command: Pick<Command, "name" | "keys" | "findKeys" | "patterns" | "ring">,
    args: Arguments,
    database: number,
    advice?: Advice,
  ): string | undefined {
    if (this.#isUnrestricted(port)) return undefined;
    const { route, set, keys, level } = this.#parts;
    if (command.ring?.overAll) {
      return `ERR '${command.name}' works on the keys of all members, so a script can use it only at DC_ONE, and only if every member holds all keys; this command was not run`;
    }
    const indexes = keyIndexes(command, args);
    for (const index of indexes) {
      const isNamed = this.#named?.has(args.text(index)) ?? keys.some((key) => args.is(index, key));
      if (isNamed && database === this.#parts.database) continue;
      if (level !== "DC_ONE") return notRead(advice);
      if (set === undefined || !isSameSet(set, route(args.view(index)))) return elsewhere(advice);
    }
    if (command.patterns === undefined) return undefined;
    const words = args.views();
    if (patternsIn(words).length === 0) return undefined;
    if (level !== "DC_ONE") return notRead(advice);
    return patternsStayIn(set!, words, port) ? undefined : elsewhere(advice);
  }
}

const notRead = (advice: Advice | undefined): string =>
  `ERR above DC_ONE, a script in a ring can use only the keys that it is called with, in the database of its client; this command was not run. Name all keys after numkeys. For a library that does not, such as BullMQ or Bull, use ${advice?.insteadOfStrict ?? "a strict database: run `ringlet make-strict 1` for an empty database such as 1, and connect the library to that database"}`;
const elsewhere = (advice: Advice | undefined): string =>
  `ERR the script uses a key with other owners than the keys that it is called with; this command was not run. Name all keys after numkeys, with a common hash tag, or use ${advice?.insteadOfStrict ?? "a strict database, which libraries such as BullMQ and Bull need: run `ringlet make-strict 1` for an empty database such as 1, and connect to that database"}`;
