/**
 * Routes EVAL, FCALL and their variants in a ring. The executor of the declared keys runs the
 * script, and all of its writes are replicated as one change.
 */

import { type CodeOf, withCode } from "../../commands/scripting/by-digest.ts";
import { CommandError } from "../../store/command.ts";
import type { ReplicaSet } from "../placement/topology.ts";
import type { ClientCommand } from "./client-command.ts";
import { ownersOfAll, partsOf } from "./command-keys.ts";
import type { DynomiteReplicas } from "./dynomite-replicas.ts";
import type { PartRunner } from "./requests/part-runner.ts";
import type { RingContext } from "./ring-context.ts";
import { crossOwner, notWithDnode } from "./ring-error.ts";

export interface RingScriptsParts {
  readonly codeOf: CodeOf | undefined;
  readonly parts: PartRunner;
  readonly dnode: DynomiteReplicas;
}

export class RingScripts {
  readonly #context: RingContext;
  readonly #parts: RingScriptsParts;

  constructor(context: RingContext, parts: RingScriptsParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /**
   * Replaces the digest in an EVALSHA with the script, because the executor may not have it cached.
   */
  withCode(args: readonly Uint8Array[]): readonly Uint8Array[] {
    return withCode(args, this.#parts.codeOf);
  }

  /** Runs a script and returns its reply. Rejects with RingletError or QuorumFailure. */
  async run({ args, client, after, queue }: ClientCommand, deadline: number): Promise<Uint8Array> {
    if (after !== undefined) await after;
    const { commands, embedded, port } = this.#context;
    const words = this.withCode(args);
    const found = commands.find(words)!;
    const [part, other] = partsOf(found.command, words, (key) => port.replicasOf(key));
    if (other !== undefined) throw crossOwner(found.name, port.topology.hashTag !== undefined);
    const { database, protocol, noTouch, readLevel, writeLevel, permissions } = client;
    const options = {
      database,
      protocol,
      noTouch,
      permissions,
      level: found.writes ? writeLevel : readLevel,
    };
    const command = { found, args: words, keys: part?.keys ?? [], options };
    const set = part?.set ?? ownersOfAll(port);
    if (set === undefined) {
      if (queue !== undefined) await queue.end();
      return embedded.write({ ...command, set }).result;
    }
    if (this.#parts.dnode.concerns(set, true)) {
      throw notWithDnode("it cannot accept writes from scripts");
    }
    return this.#parts.parts.run({
      found,
      args: words,
      keys: command.keys,
      options,
      set,
      deadline,
      queue,
    });
  }

  /**
   * Returns the replica set that runs a script without keys in a transaction. Throws CommandError
   * unless all keys have the same owners.
   */
  requireOwners(): ReplicaSet {
    const set = ownersOfAll(this.#context.port);
    if (set !== undefined) return set;
    throw new CommandError(
      "ERR a script without keys cannot be part of a transaction, since no member holds all keys; nothing was run. Pass the script's keys after numkeys",
    );
  }
}
