/**
 * What a script of a ring may work on: keys that the member which runs it holds, and whose newest
 * value that member has read. These are the keys that the script is called with. At DC_ONE, which
 * reads nothing before, it may use all that have the same owners.
 */
import { latin1 } from "../../base/latin1.ts";
import type { Arguments } from "../../store/arguments.ts";
import type { Command } from "../../store/commands/command.ts";
import type { ReplicaSet } from "../placement/topology.ts";
import type { ConsistencyLevel } from "../quorum/levels.ts";
import { isSameSet, keyIndexes, type Route } from "./command-keys.ts";

export interface ScriptReachParts {
  readonly route: Route;
  /** The replicas of its keys; undefined: it has none, and no member holds all keys. */
  readonly set: ReplicaSet | undefined;
  readonly keys: readonly Uint8Array[];
  readonly database: number;
  readonly level: ConsistencyLevel;
}

export class ScriptReach {
  readonly #parts: ScriptReachParts;
  readonly #named: ReadonlySet<string>;

  constructor(parts: ScriptReachParts) {
    this.#parts = parts;
    this.#named = new Set(parts.keys.map((key) => latin1(key)));
  }

  /** Why the script may not call a command on keys, as an error reply; undefined: it may. */
  refusal(
    command: Pick<Command, "name" | "keys" | "findKeys" | "ring">,
    args: Arguments,
    database: number,
  ): string | undefined {
    const { route, set, level } = this.#parts;
    if (command.ring?.overAll) {
      return `ERR '${command.name}' is about the keys of all members, and a script of a ring cannot use it; this command was not run`;
    }
    const words = Array.from({ length: args.length }, (_, index) => args.view(index));
    for (const index of keyIndexes(command, words)) {
      const key = words[index]!;
      const isRead = database === this.#parts.database && this.#named.has(latin1(key));
      if (isRead) continue;
      if (level !== "DC_ONE") return NOT_READ;
      if (set === undefined || !isSameSet(set, route(key))) return ELSEWHERE;
    }
    return undefined;
  }
}

const NOT_READ =
  "ERR above DC_ONE, a script of a ring can use only the keys that it is called with, in the database of its client; this command was not run. Name all keys behind their number, or use strict databases (--strict)";
const ELSEWHERE =
  "ERR the script uses a key of other owners than those that it is called with; this command was not run. Name all keys behind their number, with a common hash tag, or use strict databases (--strict)";
