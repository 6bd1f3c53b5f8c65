// Recognizes the keys of which this member is the sole replica: no other member stores them, and
// their range is not moving. Commands on such keys run as on a standalone node, without a look, a
// claim or frames. assembly/kernel/ring/coordinate/sole.ts does the same for the kernel's commands.

import { rangeOf } from "../../base/find-keys.ts";
import type { ReplicaSet } from "../../cluster/placement/topology.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import type { Arguments } from "../../store/arguments.ts";
import { type Command, runsScripts } from "../../store/command.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import { runKernelOf } from "./batches/run-kernel.ts";
import { FIRST_KEY_OF_SCRIPT } from "./script-words.ts";

export class SoleReplica {
  /** True during run(). */
  isRunning = false;
  readonly #port: RingPort;
  readonly #store: EmbeddedStore;
  /** The sets in which #set was found. A membership change replaces them. */
  #sets: readonly ReplicaSet[] | undefined;
  #set: ReplicaSet | undefined;

  constructor(port: RingPort, store: EmbeddedStore) {
    this.#port = port;
    this.#store = store;
  }

  /** The set of the keys that only this member stores. Undefined if there are none now. */
  get set(): ReplicaSet | undefined {
    const port = this.#port;
    const { self } = port.topology;
    if (this.#sets !== port.sets) {
      this.#sets = port.sets;
      this.#set = port.sets.find(
        ({ local, remote, beside }) =>
          local.length === 1 && local[0] === self && remote.length === 0 && beside === undefined,
      );
    }
    const store = this.#store;
    if (this.#set === undefined || !store.ordersWrites || store.counters !== undefined)
      return undefined;
    return runKernelOf(store).mayBeSole() && !port.claims?.hasResigned(self)
      ? this.#set
      : undefined;
  }

  /**
   * Returns the indexes of a command's keys if this member is the sole replica of all that the
   * command can access, apart from the undeclared keys of a script.
   */
  keysOf(command: Command, args: Arguments): number[] | undefined {
    if (this.set === undefined || command.ring?.overAll || command.patterns !== undefined)
      return undefined;
    const kernel = runKernelOf(this.#store);
    const indexes = indexesOfKeys(command, args);
    const isSole = (index: number) => kernel.soleSetOfKey(args.pointer(index), args.size(index));
    return indexes.length > 0 && indexes.every(isSole) ? indexes : undefined;
  }

  /** Returns true if clients may be blocked on the keys at these indexes. */
  hasWaiters(args: Arguments, indexes: readonly number[]): boolean {
    const store = this.#store;
    return indexes.some((index) =>
      runKernelOf(store).mayBeAwaited(store.types.hashOfKey(args.pointer(index), args.size(index))),
    );
  }

  /** Runs work on the keys of `set`. Its changes are not collected for other members. */
  run<T>(work: () => T): T {
    const kernel = runKernelOf(this.#store);
    kernel.setSoleRun(true);
    this.isRunning = true;
    try {
      return work();
    } finally {
      this.isRunning = false;
      kernel.setSoleRun(false);
    }
  }
}

function indexesOfKeys(command: Command, args: Arguments): number[] {
  if (command.findKeys === undefined) return rangeOf(command.keys, args.length);
  if (!runsScripts(command)) return keyIndexes(command, args.views());
  // keyIndexes() would decode all arguments of the script.
  const count = args.length > FIRST_KEY_OF_SCRIPT && args.size(2) < 8 ? Number(args.text(2)) : 0;
  const last = FIRST_KEY_OF_SCRIPT + count - 1;
  if (!Number.isInteger(count) || count < 1 || last >= args.length) return [];
  return rangeOf({ first: FIRST_KEY_OF_SCRIPT, last, step: 1 }, args.length);
}
