// Implements OwnCopy for a node that stores its keys in the embedded table.

import type { Runtime } from "../../../base/runtime.ts";
import type { Member, ReplicaSet } from "../../../cluster/placement/topology.ts";
import type { QuorumOptions, QuorumOutcome, RingPort } from "../../../cluster/ring-api.ts";
import { errorReply } from "../../../engine/encoded-replies.ts";
import type { WatchedKey } from "../../../engine/transaction.ts";
import type { EmbeddedStore } from "../../../store/embedded-store.ts";
import { effectOf } from "../../../store/replication/effect.ts";
import { splitFrames } from "../../../store/replication/state-frames.ts";
import { replyTooLong } from "../../../store/reply.ts";
import type { Slicer } from "../../../store/slices/slicer.ts";
import type { LocalCommands } from "../local-commands.ts";
import { ScriptReach } from "../script-reach.ts";
import type { SoleReplica } from "../sole-replica.ts";
import type { RequestOptions } from "./execute-request.ts";
import type {
  OwnCopy,
  PlacedKey,
  ReplicaCommand,
  ReplicaTransaction,
  Run,
  TransactionReplies,
} from "./own-copy.ts";
import { hasChangedSinceWatch, watchedVersion } from "./watched-versions.ts";

export interface EmbeddedCopyParts {
  readonly port: RingPort;
  readonly store: EmbeddedStore;
  readonly runtime: Runtime;
  readonly local: LocalCommands;
  readonly slicer: Slicer;
  readonly sole: SoleReplica;
  readonly requestTimeoutMs: () => number;
}

type OwnCommand = Pick<ReplicaCommand, "found" | "args" | "keys" | "options"> & {
  readonly set: ReplicaSet | undefined;
};

const NO_FRAMES = new Uint8Array(0);

export class EmbeddedCopy implements OwnCopy {
  readonly #parts: EmbeddedCopyParts;

  constructor(parts: EmbeddedCopyParts) {
    this.#parts = parts;
  }

  read(command: OwnCommand): Uint8Array | Promise<Uint8Array> {
    const { found, args, options } = command;
    this.#updateClock();
    return this.#parts.local.read(found, args, options, this.#reachOf(command));
  }

  /** Like read(), but the next command may overwrite the reply. */
  readInPlace(command: OwnCommand): Uint8Array | Promise<Uint8Array> {
    const { found, args, options } = command;
    this.#updateClock();
    return this.#parts.local.readInPlace(found, args, options, this.#reachOf(command));
  }

  /** `set` is undefined for a script without keys if no member holds all keys. */
  write(command: OwnCommand): Run<Uint8Array> {
    return this.runOnce(() => this.run(command));
  }

  /** Runs a command. The caller records its changes. */
  run(command: OwnCommand): Uint8Array {
    const { found, args, options } = command;
    return this.#parts.local.run(found, args, options, this.#reachOf(command));
  }

  /** Like run(), but the next command overwrites the reply. */
  runInPlace(command: OwnCommand): Uint8Array {
    const { local } = this.#parts;
    const { found, args, options } = command;
    return local.runInPlace(local.get(found.name)!, args, options, this.#reachOf(command));
  }

  /** Returns the keys that a script may access, or undefined if the command is not a script. */
  #reachOf({ found, keys, set, options }: OwnCommand) {
    return found.isScript ? this.reachOf(keys, set, options) : undefined;
  }

  /** Returns the keys that a script may access if it is called with `keys`. */
  reachOf(
    keys: readonly Uint8Array[],
    set: ReplicaSet | undefined,
    { database, level, permissions }: Pick<RequestOptions, "database" | "level" | "permissions">,
  ): ScriptReach {
    const { port, store, sole } = this.#parts;
    const route = (key: Uint8Array) => port.replicasOf(key);
    const isSole = sole.isRunning;
    // The only replica has every acknowledged write, also while its range moves. A look would
    // find nothing, so the script may use the same keys as at DC_ONE.
    if (set?.local.length === 1 && port.topology.datacenters.length === 1 && store.ordersWrites) {
      level = "DC_ONE";
      // A move may have ended while the script waited for its claim.
      if (!isSole && keys[0] !== undefined) set = route(keys[0]);
    }
    return new ScriptReach({ route, set, keys, database, level, permissions, isSole });
  }

  transaction(transaction: ReplicaTransaction): Run<TransactionReplies> {
    return this.runOnce(() => this.runAll(transaction));
  }

  /** Runs a transaction. The caller records its changes. */
  runAll({ commands, watched, set, options: all }: ReplicaTransaction): TransactionReplies {
    const { store } = this.#parts;
    if (this.haveChanged(watched)) return undefined;
    const limitBytes = store.replyLimitBytes;
    const { protocol, noTouch, permissions, level } = all;
    let left = limitBytes;
    return commands.map(({ found, args, keys, database }) => {
      const options = { database, protocol, noTouch, permissions, level, readLimitBytes: left };
      const reply = this.run({ found, args, keys, set, options });
      if (reply.length > left) return errorReply(replyTooLong({ limitBytes }));
      left -= reply.length;
      return reply;
    });
  }

  /** Returns true if a key has been written or removed since WATCH. */
  haveChanged(watched: readonly WatchedKey[]): boolean {
    const { store } = this.#parts;
    return watched.some((key) => hasChangedSinceWatch(store, key));
  }

  versions(keys: readonly PlacedKey[]): readonly string[] {
    return keys.map(({ database, key }) => watchedVersion(this.#parts, database, key));
  }

  /** Runs work that may write, atomically. All its changes get the same stamp. */
  runOnce<T>(work: () => T): Run<T> {
    let frames = NO_FRAMES;
    const add = (written: Uint8Array) => {
      frames = written.slice();
    };
    const { result } = this.record({ add }, work);
    return { result, effects: splitFrames(frames).map(effectOf) };
  }

  /**
   * Like runOnce(), but passes the changes to `target`, as a temporary view of `bytes` bytes of FLOOR
   * and WRITE frames. A sole replica has none.
   */
  record<T>(
    target: { add(frames: Uint8Array): void },
    work: () => T,
  ): { readonly result: T; readonly bytes: number } {
    const { store, sole } = this.#parts;
    this.#updateClock();
    if (sole.isRunning) return { result: work(), bytes: 0 };
    store.beginEffects();
    let bytes: number;
    let result: T;
    try {
      result = work();
    } finally {
      bytes = store.endFramesInto(target);
    }
    return { result, bytes };
  }

  readAround(
    { database, key, elements }: PlacedKey,
    need: number,
    quorumOptions: QuorumOptions,
  ): Promise<QuorumOutcome> {
    const { port, store } = this.#parts;
    return port.readAround(database, store.place(key), need, { ...quorumOptions, elements });
  }

  replicate(
    { database, key, elements }: PlacedKey,
    need: number,
    quorumOptions: QuorumOptions,
  ): Promise<QuorumOutcome> {
    const { port, store } = this.#parts;
    return port.replicate(database, store.place(key), need, { ...quorumOptions, elements });
  }

  send(
    members: readonly Member[],
    frame: Uint8Array,
    need: number,
    quorumOptions: Pick<QuorumOptions, "deadline">,
  ): Promise<QuorumOutcome> {
    return this.#parts.port.send(members, frame, need, quorumOptions);
  }

  #updateClock(): void {
    this.#parts.store.setNow(this.#parts.runtime.now());
  }
}
