// Runs a command that removes very many elements, at its executor. The key stays locked while the
// tombstones are merged and replicated in slices.

import { OutOfMemory } from "../../../store/embedded-store.ts";
import { keyIndexes } from "../../../store/key-indexes.ts";
import { applyFrame } from "../../../store/replication/apply.ts";
import {
  DECLINED,
  deferringRemoval,
  RemovalEncoder,
  unlessLongRemoval,
} from "../../../store/slices/long-removal.ts";
import type { Steps } from "../../../store/slices/steps.ts";
import { takersOf } from "../../placement/topology.ts";
import { REQUEST_KIND } from "../../ring-api.ts";
import type { KeyLocks } from "../claims/key-locks.ts";
import type { SendSlice, Written } from "../claims/looking-executor.ts";
import type { LocalCommand, RunOptions } from "../local-commands.ts";
import type { RingContext } from "../ring-context.ts";
import { outcomeUnknown } from "../ring-error.ts";

/** The number of frames in a round. The executor stays at most two rounds ahead of the replicas. */
const ROUND_FRAMES = 4;
/** A replica that needs longer than this for a round is no longer waited for, in ms. */
const ROUND_MS = 1000;
const NO_BODY = new Uint8Array(0);

export class SlicedRemoval {
  readonly #context: RingContext;
  readonly #found: LocalCommand;
  readonly #args: readonly Uint8Array[];
  readonly #options: RunOptions;

  constructor(context: RingContext, args: readonly Uint8Array[], options: RunOptions) {
    this.#context = context;
    this.#found = context.local.find(args)!;
    this.#args = args;
    this.#options = options;
  }

  /**
   * Runs the command, as the work of LookingExecutor.write(). The result has the parts of the reply
   * once that write is complete.
   */
  start(locks: KeyLocks): Written<readonly Uint8Array[]> {
    const { embedded, local, store } = this.#context;
    const [found, args] = [this.#found, this.#args];
    const { database } = this.#options;
    const changes: Uint8Array[] = [];
    const add = (frames: Uint8Array) => changes.push(frames.slice());
    const { result: head, selection } = embedded.record({ add }, () => this.#select()).result;
    const reply = [head];
    if (selection === undefined) return { result: reply, changes };
    const key = args[keyIndexes(found.command, args)[selection.keyPosition]!]!;
    const match = found.name === "lrem" ? args[3] : undefined;
    const encoder = new RemovalEncoder(store, { ...selection, database, key, match });
    const rest = async (send: SendSlice) => {
      const unlock = locks.lock({ database, key });
      try {
        await local.inSlices(encoder.steps()).finally(() => encoder.release());
        await this.#remove(key, encoder.frames, send);
        for (const part of encoder.popped) reply.push(part);
      } catch (error) {
        if (!(error instanceof OutOfMemory)) throw error;
        throw outcomeUnknown("the executor's memory or disk became full during the removal");
      } finally {
        unlock();
      }
    };
    return { result: reply, changes, rest };
  }

  #select() {
    const { local, store } = this.#context;
    const run = (options: RunOptions) => local.run(this.#found, this.#args, options);
    // The collection may have shrunk since the command was declined.
    const result = unlessLongRemoval(store, this.#found.name, () => run(this.#options));
    if (result !== DECLINED) return { result, selection: undefined };
    return deferringRemoval(store, () => run({ ...this.#options, isRepeat: true }));
  }

  /** Keeps pace with the replicas, which would otherwise receive and merge many frames in one step. */
  async #remove(key: Uint8Array, frames: Uint8Array[], send: SendSlice): Promise<void> {
    const { local, port } = this.#context;
    const awaited = new Set(takersOf(port.replicasOf(key)));
    awaited.delete(port.topology.self);
    let previous: Promise<unknown> | undefined;
    while (frames.length > 0) {
      // As during a script, the members that have forwarded writes renew their timeouts.
      port.keepAlive?.(0);
      await local.inSlices(this.#round(frames, send));
      // Links deliver in order, so the response to any request follows the merge of the frames.
      const responses = [...awaited].map((member) =>
        port
          .request(member, REQUEST_KIND.newestStamp, NO_BODY, ROUND_MS)
          .catch(() => awaited.delete(member)),
      );
      await previous;
      previous = Promise.all(responses);
    }
  }

  /** Merges and sends the next frames. The last one produces the command's keyspace notifications. */
  *#round(frames: Uint8Array[], send: SendSlice): Steps {
    const { local, store } = this.#context;
    for (let i = 0; i < ROUND_FRAMES && frames.length > 0; i++) {
      if (i > 0) yield;
      const frame = frames.shift()!;
      const isLast = frames.length === 0;
      const merge = () => {
        if (applyFrame(store, frame) === "noMemory") throw store.outOfMemory();
        send(frame, isLast);
      };
      if (isLast) local.notifyAround(this.#found, this.#args, this.#options.database, merge);
      else merge();
    }
  }
}
