/**
 * Routes EVAL, FCALL and their variants in a ring. The executor of the declared keys runs the
 * script, and all of its writes are replicated as one change.
 */

import { areEqualBytes } from "../../base/compare-bytes.ts";
import { keywordOf } from "../../base/latin1.ts";
import { isSameSet, ownersOfAll } from "../../cluster/command-keys.ts";
import type { ReplicaSet } from "../../cluster/placement/topology.ts";
import { type CodeOf, withCode } from "../../commands/scripting/by-digest.ts";
import { CommandError } from "../../store/command.ts";
import type { ClientCommand } from "./client-command.ts";
import type { DynomiteReplicas } from "./dynomite-replicas.ts";
import type { PartRunner } from "./requests/part-runner.ts";
import type { RingContext } from "./ring-context.ts";
import { crossOwner, notWithDnode } from "./ring-error.ts";
import { keysOfScript } from "./script-words.ts";

export interface RingScriptsParts {
  readonly codeOf: CodeOf | undefined;
  readonly parts: PartRunner;
  readonly dnode: DynomiteReplicas;
}

export class RingScripts {
  readonly #context: RingContext;
  readonly #parts: RingScriptsParts;
  #lastDigest = { bytes: new Uint8Array(0), text: "" };

  constructor(context: RingContext, parts: RingScriptsParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /**
   * Replaces the digest in an EVALSHA with the script, because the executor may not have it cached.
   */
  withCode(args: readonly Uint8Array[]): readonly Uint8Array[] {
    return withCode(args, this.#parts.codeOf, this.#decodeDigest);
  }

  /** Clients repeat their digests, and comparing one is several times faster than decoding it. */
  readonly #decodeDigest = (digest: Uint8Array): string => {
    if (!areEqualBytes(digest, this.#lastDigest.bytes)) {
      this.#lastDigest = { bytes: new Uint8Array(digest), text: keywordOf(digest) };
    }
    return this.#lastDigest.text;
  };

  /** Runs a script and returns its reply. Throws or rejects with RingletError or QuorumFailure. */
  run(command: ClientCommand, deadline: number): Promise<Uint8Array> {
    const { after } = command;
    if (after === undefined) return this.#route(command, deadline);
    return after.then(() => this.#route(command, deadline));
  }

  #route({ args, client, queue }: ClientCommand, deadline: number): Promise<Uint8Array> {
    const { commands, embedded, port } = this.#context;
    const words = this.withCode(args);
    const found = commands.find(words)!;
    const keys = keysOfScript(words);
    const set = keys.length === 0 ? ownersOfAll(port) : port.replicasOf(keys[0]!);
    for (let i = 1; i < keys.length; i++) {
      if (isSameSet(set!, port.replicasOf(keys[i]!))) continue;
      throw crossOwner(found.name, port.topology.hashTag !== undefined);
    }
    const { database, protocol, noTouch, readLevel, writeLevel, permissions } = client;
    const options = {
      database,
      protocol,
      noTouch,
      permissions,
      level: found.writes ? writeLevel : readLevel,
    };
    if (set === undefined) {
      const runHere = () => embedded.write({ found, args: words, keys, options, set }).result;
      return queue === undefined
        ? Promise.resolve(runHere())
        : Promise.resolve(queue.end()).then(runHere);
    }
    if (this.#parts.dnode.concerns(set, true)) {
      throw notWithDnode("it cannot accept writes from scripts");
    }
    return this.#parts.parts.run({ found, args: words, keys, options, set, deadline, queue });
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
