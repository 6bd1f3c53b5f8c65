// Runs a command whose keys have one replica set, on this node or on another member. A ring in format
// 4 uses batches. The single requests in this file serve older formats, rings with backends, and the
// commands of Dynomite peers, which must stay within the datacenter.

import { mayBeRead } from "../../../cluster/quorum/quorum.ts";
import type { BatchedCommands } from "../batches/batched-commands.ts";
import { walkerOf } from "../key-walks.ts";
import type { RingContext } from "../ring-context.ts";
import { notWithDnode } from "../ring-error.ts";
import { ifNotHere, isOutdone } from "./elsewhere.ts";
import type { CommandRunner } from "./execute-server.ts";
import type { Executor } from "./executor.ts";
import type { Forwarding } from "./forwarding.ts";
import type { ReplicaCommand } from "./own-copy.ts";

export interface PartRunnerParts {
  /**
   * Runs commands on the keys that this node is a replica of. This is the executor, unless a
   * memcached backend stores the data.
   */
  readonly runner: CommandRunner;
  readonly executor: Executor;
  readonly forwarding: Forwarding;
  readonly batched: BatchedCommands;
}

export class PartRunner {
  readonly #context: RingContext;
  readonly #parts: PartRunnerParts;

  constructor(context: RingContext, parts: PartRunnerParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /** Rejects with RingletError. */
  run(command: ReplicaCommand): Promise<Uint8Array> {
    const { port } = this.#context;
    const { runner, executor, forwarding, batched } = this.#parts;
    if (batched.isOn && !command.options.isOfDatacenter) return batched.run(command);
    const { found, args, set, options, deadline } = command;
    const { self } = port.topology;
    const isReplica = set.local.includes(self);
    const { dnode } = executor;
    if (dnode.concerns(set, found.writes)) {
      if (runner !== executor) throw notWithDnode("this node stores memcached items");
      if (!found.writes) return dnode.read(command);
      dnode.require(command);
      if (!dnode.hasOurs(set)) return dnode.write(command);
    }
    if (!found.writes) {
      const request = { kind: "read", options, args } as const;
      const first = walkerOf(command, port);
      const elsewhere = (refusal?: Error) =>
        forwarding.read(request, set, deadline, { first, refusal });
      const here = () => runner.read(command);
      if (!isReplica || !mayBeRead(port, self)) return elsewhere();
      if (port.incomplete?.avoids(self, set)) return elsewhere();
      // A backend that refuses commands also lacks the writes that it has refused.
      if (first !== undefined || isOutdone(port, set)) return elsewhere().catch(here);
      return here().catch(ifNotHere(elsewhere));
    }
    const here = () => runner.write(command);
    const byExecutor = (refusal?: Error) =>
      forwarding.write({ kind: "write", options, args }, command, here, refusal);
    if (!isReplica || !port.isUp(self) || !executor.isUnordered(command) || isOutdone(port, set)) {
      return byExecutor();
    }
    return here().catch(ifNotHere(byExecutor));
  }
}
