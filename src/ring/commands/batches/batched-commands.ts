// Turns the commands, transactions and WATCHes of the host into entries of batches. This is how a
// ring in format 4 runs them. Older formats and backends send one request each (part-runner.ts).

import { RingletError } from "../../../base/errors.ts";
import { sleep } from "../../../base/sleep.ts";
import { partsOf } from "../../../cluster/command-keys.ts";
import { executorOrder } from "../../../cluster/placement/executors.ts";
import type { Member } from "../../../cluster/placement/member.ts";
import type { ReplicaSet } from "../../../cluster/placement/topology.ts";
import { mayBeRead } from "../../../cluster/quorum/quorum.ts";
import { errorReply } from "../../../engine/encoded-replies.ts";
import type { Origin } from "../../../engine/origin.ts";
import type { QueuedCommand, WatchedKey } from "../../../engine/transaction.ts";
import { keyIndexes } from "../../../store/key-indexes.ts";
import { isBlind } from "../blind-writes.ts";
import { walkerOf } from "../key-walks.ts";
import { bytesOf } from "../local-commands.ts";
import { AcrossOwners, IN_ONE_STEP } from "../multi-key/across-owners.ts";
import { ifNotHere } from "../requests/elsewhere.ts";
import type { RequestOptions } from "../requests/execute-request.ts";
import type { Executor } from "../requests/executor.ts";
import type { ReplicaCommand, TransactionReplies } from "../requests/own-copy.ts";
import type { RingContext } from "../ring-context.ts";
import { failureText } from "../ring-error.ts";
import { decodeReplies, decodeVersions } from "../transactions.ts";
import type { EntrySender, RoutedEntry, Splittable } from "./entries.ts";
import { EntryQueue } from "./entry-queue.ts";

/** How long a command waits for this node to learn of a membership change, in ms per attempt. */
const SPLIT_PAUSE_MS = 20;

/** Returns the size of words in a batch, where each follows its length. */
const encodedBytesOf = (words: readonly Uint8Array[]): number => bytesOf(words) + 4 * words.length;

interface ClientTransaction {
  readonly options: RequestOptions;
  readonly commands: readonly QueuedCommand[];
  readonly watched: readonly WatchedKey[];
}

export class BatchedCommands {
  readonly #context: RingContext;
  readonly #executor: Executor;
  readonly #sender: EntrySender;

  constructor(context: RingContext, executor: Executor, sender: EntrySender) {
    this.#context = context;
    this.#executor = executor;
    this.#sender = sender;
  }

  /** True if this ring runs the host's commands in batches. */
  get isOn(): boolean {
    return this.#context.store.ordersWrites && this.#executor.looking !== undefined;
  }

  /** Returns a queue for the pipeline of a client. See EntryQueue. */
  newQueue(isByKey: boolean, after: Promise<void> | undefined): EntryQueue {
    return new EntryQueue(this.#sender, isByKey, after);
  }

  /** Runs a command whose keys have one replica set. Rejects with RingletError. */
  run(command: ReplicaCommand): Promise<Uint8Array> {
    const { found, queue } = command;
    const routed = this.#entryOf(command);
    if (routed.reader !== undefined || !this.#needsNoOther(command))
      return this.#send(routed, queue);
    const here = () =>
      (found.writes ? this.#executor.write(command) : this.#executor.read(command)).catch(
        ifNotHere(() => this.#send(routed, undefined)),
      );
    return queue?.end()?.then(here) ?? here();
  }

  #entryOf(command: ReplicaCommand): RoutedEntry {
    const { found, args, keys, set, options } = command;
    const { database, level } = options;
    const { writes } = found;
    const isSplittable = keys.length > 1 && IN_ONE_STEP.has(found.command.ring?.merge);
    return {
      entry: { kind: "command", options, args },
      keys: keys.map((key) => ({ database, key })),
      set,
      level,
      writes,
      bytes: encodedBytesOf(args),
      origin: command.origin,
      reader: writes ? undefined : this.#requiredReader(command),
      splittable: isSplittable ? this.#splittable(command) : undefined,
    };
  }

  /** See EntryRoute.reader. */
  #requiredReader(command: ReplicaCommand): Member | undefined {
    const { port } = this.#context;
    const needsLua = command.found.isScript && port.lacksLua?.(port.topology.self);
    if (!needsLua) return walkerOf(command, port);
    return executorOrder(command.set.local, port).find((member) => port.isReadable(member));
  }

  #splittable(command: ReplicaCommand): Splittable {
    const { port, runtime, log } = this.#context;
    const { found, args, set, deadline } = command;
    let routedBy = port.sets.includes(set) ? port.sets : undefined;
    return {
      deadline,
      split: (add) => {
        if (routedBy === port.sets) return undefined;
        routedBy = port.sets;
        const parts = partsOf(found.command, args, (key) => port.replicasOf(key));
        if (parts.length === 1) return undefined;
        return new AcrossOwners(port, (part) =>
          add({ ...this.#entryOf(part), origin: undefined }).catch((error) =>
            errorReply(failureText(error, found.name, log)),
          ),
        ).split(command, parts);
      },
      pauseAfter: (error) =>
        error instanceof RingletError &&
        error.code === "CROSS_OWNER" &&
        runtime.monotonic() < deadline
          ? sleep(runtime, SPLIT_PAUSE_MS)
          : undefined,
    };
  }

  /** Returns true for a read or a blind write at DC_ONE that this replica runs by itself. */
  #needsNoOther({ found, args, set, options }: ReplicaCommand): boolean {
    const { port } = this.#context;
    const { self } = port.topology;
    if (options.level !== "DC_ONE" || !set.local.includes(self)) return false;
    if (!found.writes) return mayBeRead(port, self) && !port.incomplete?.avoids(self, set);
    return isBlind(found, args) && port.isUp(self) && !self.isLeaving;
  }

  /** Runs a transaction whose keys belong to `set`. Rejects with RingletError. */
  async transaction(
    set: ReplicaSet,
    { options, commands, watched }: ClientTransaction,
    queue: EntryQueue | undefined,
    origin: Origin | undefined,
  ): Promise<TransactionReplies> {
    const keys: RoutedEntry["keys"][number][] = [...watched];
    let bytes = encodedBytesOf(watched.map(({ key }) => key));
    for (const { database, args } of commands) {
      const { command } = this.#context.local.find(args)!;
      for (const index of keyIndexes(command, args)) keys.push({ database, key: args[index]! });
      bytes += encodedBytesOf(args);
    }
    const entry = { kind: "transaction", options, watched, commands } as const;
    const routed = { entry, keys, set, level: options.level, writes: true, bytes, origin };
    return decodeReplies(await this.#send(routed, queue));
  }

  /** Returns the versions of keys that belong to `set`, for WATCH. Rejects with RingletError. */
  async versions(
    set: ReplicaSet,
    options: RequestOptions,
    keys: readonly Uint8Array[],
  ): Promise<readonly string[]> {
    const { database, level } = options;
    const entry = { kind: "versions", options, keys } as const;
    const placed = keys.map((key) => ({ database, key }));
    const routed = { entry, keys: placed, set, level, writes: false, bytes: encodedBytesOf(keys) };
    return decodeVersions(await this.#send(routed, undefined));
  }

  #send(routed: RoutedEntry, queue: EntryQueue | undefined): Promise<Uint8Array> {
    if (queue !== undefined) return queue.add(routed);
    const own = new EntryQueue(this.#sender);
    const reply = own.add(routed);
    void own.sendAll();
    return reply;
  }
}
