/**
 * Connects a node to the entropy channel, which sends and receives snapshots of the node's data or
 * of application data.
 */

import type { Backend } from "../backend/backend.ts";
import { collect } from "../backend/collect.ts";
import { RingletError } from "../base/errors.ts";
import type { HostPort } from "../base/host-port.ts";
import { keySlot } from "../base/key-slot.ts";
import { limitsOf } from "../client/request-limits.ts";
import type { EntropyFace } from "../codec/entropy.ts";
import type { EntropyCipher } from "../codec/entropy-format.ts";
import type { RequestLimits } from "../codec/request-writer.ts";
import type { RespRequestFace } from "../codec/resp-request.ts";
import type { RespValue } from "../codec/resp-value.ts";
import { commands } from "../commands/commands.ts";
import { AnySnapshot } from "../snapshot/any-snapshot.ts";
import { EntropyChannel } from "../snapshot/channel.ts";
import { CommandReplay } from "../snapshot/commands/command-replay.ts";
import type { CommandConnection } from "../snapshot/commands/command-runner.ts";
import { RecordReplay } from "../snapshot/commands/record-replay.ts";
import { ServerCommands } from "../snapshot/commands/server-commands.ts";
import { TableCommands } from "../snapshot/commands/table-commands.ts";
import { EntropyError } from "../snapshot/entropy-error.ts";
import { FitCheck } from "../snapshot/fit-check.ts";
import { InTurn } from "../snapshot/in-turn.ts";
import { joinedSinks, joinedSources } from "../snapshot/joined-snapshots.ts";
import { LogSnapshot, type RecordsLog } from "../snapshot/log-snapshot.ts";
import { typesRefusal } from "../snapshot/needed-formats.ts";
import { plainSink } from "../snapshot/plain-records.ts";
import {
  programSink,
  programSource,
  type SnapshotSink,
  type SnapshotSource,
} from "../snapshot/program-snapshots.ts";
import type { StreamSink, StreamSource } from "../snapshot/snapshot.ts";
import { Staging, type StagingParts } from "../snapshot/staged-bytes.ts";
import {
  type HomeParts,
  sinkInHome,
  sinkOnDisk,
  sourceInHome,
} from "../snapshot/stored-snapshots.ts";
import { TableSnapshot, type TableSnapshotParts } from "../snapshot/table-snapshot.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { DATABASES, type KernelExports } from "../store/kernel/kernel.ts";
import type { Transport } from "../transport/transport.ts";
import type { RingletNode } from "./node.ts";

/** The dependencies that a runtime provides for snapshots. */
export interface EntropyParts {
  readonly transport: Transport;
  readonly codec: EntropyFace & RespRequestFace;
  /** Undefined if streams are not encrypted. */
  readonly cipher: EntropyCipher | undefined;
  /** The address for incoming snapshots. Undefined if the node does not receive any. */
  readonly listen: HostPort | undefined;
  /** Opens temporary storage for a large stream until it is complete. */
  readonly openScratch: StagingParts["openScratch"];
  /** Creates an instance of kernel.wasm, in which the records of a ring are converted. */
  readonly loadRingKernel: () => KernelExports;
  /** Opens a client connection to the node, in database 0. */
  readonly connect: () => CommandConnection;
  /** An application-defined source and sink, which replace the node's data. */
  readonly source: SnapshotSource | undefined;
  readonly sink: SnapshotSink | undefined;
  /**
   * Returns the strict databases, which have their own table. Returns undefined if there are none
   * or they are not open yet.
   */
  readonly strict?: (() => OtherTables | undefined) | undefined;
  /** Returns true while a database is being made strict. */
  readonly isFenced?: ((database: number) => boolean) | undefined;
  readonly home?: HomeParts["home"] | undefined;
}

/** Databases that are stored outside the node's main table. */
export interface OtherTables extends RecordsLog {
  /**
   * Resolves when the tables include every write acknowledged before the call, or when they cannot
   * catch up.
   */
  catchUp(): Promise<void>;
  /** The table of these databases. Undefined while the member has no state yet. */
  readonly store: EmbeddedStore | undefined;
}

const ALL_DATABASES = Array.from({ length: DATABASES }, (_, database) => database);

/**
 * Returns the factory for `NodeParts.entropy`. The factory throws RingletError ENTROPY_BEHIND if
 * the backend is memcached.
 */
export const entropyChannel =
  (parts: EntropyParts) =>
  (node: RingletNode): EntropyChannel => {
    const { runtime, log, settings } = node;
    const { openScratch } = parts;
    const staging = new Staging({ limitBytes: () => Number.POSITIVE_INFINITY, openScratch });
    const ofHome = { changes: node.store.changes, home: () => parts.home?.() };
    const source =
      parts.source === undefined
        ? sourceInHome(sourceOf(node, staging, parts), ofHome)
        : programSource(parts.source, staging);
    const sink =
      parts.sink === undefined
        ? sinkInHome(sinkOf(node, staging, parts), ofHome)
        : programSink(parts.sink);
    const isOwnTable = parts.source === undefined && node.backend === undefined;
    return new EntropyChannel({
      runtime,
      log,
      settings,
      ...parts,
      source,
      sink,
      isForNodes: () => isOwnTable && settings.get("entropyFormat") === "records",
    });
  };

function sourceOf(
  node: RingletNode,
  staging: Staging,
  { strict, loadRingKernel }: Pick<EntropyParts, "strict" | "loadRingKernel">,
): StreamSource {
  const { runtime, settings, store, ring, backend } = node;
  if (backend?.options.kind === "memcached") {
    if (settings.get("entropyPeers") !== "") throw inMemcached("snapshotSource");
    return {
      streams() {
        throw inMemcached("snapshotSource");
      },
    };
  }
  if (backend !== undefined) {
    return new ServerCommands({
      backend,
      runtime,
      staging,
      isInRing: node.proxy!.redis !== undefined,
    });
  }
  const sourceFor = (table: TableSnapshotParts): StreamSource =>
    settings.get("entropyFormat") === "records"
      ? new TableSnapshot(table)
      : new TableCommands({ ...table, loadRingKernel });
  return joinedSources(async () => {
    const others = strict?.();
    await others?.catchUp();
    const own = ALL_DATABASES.every((database) => others?.covers(database)) ? [] : [store];
    return [...own, others?.store].flatMap((each) => {
      const isShard = each !== store && others?.shards !== undefined;
      return each === undefined
        ? []
        : [sourceFor({ store: each, runtime, staging, ring, isShard })];
    });
  });
}

function sinkOf(node: RingletNode, staging: Staging, parts: EntropyParts): StreamSink {
  const { runtime, log, settings, store, ring, backend } = node;
  const { codec, connect, strict, loadRingKernel } = parts;
  const isStrict = (database: number) => strict?.()?.covers(database) === true;
  if (backend?.options.kind === "memcached") {
    if (parts.listen !== undefined) throw inMemcached("snapshotSink");
    return { take: () => Promise.reject(inMemcached("snapshotSink")) };
  }
  const limits: RequestLimits = limitsOf(settings, backend !== undefined);
  const ask = backend && ((command: readonly string[]) => askServer(backend, command));
  const formats = new Map(commands.map(({ name, ring }) => [name, ring?.format]));
  const ownStore = backend === undefined ? store : undefined;
  const storeOf = (database: number) => (isStrict(database) ? strict!()!.store : ownStore);
  const unsupported = (name: string, database: number) => {
    const target = storeOf(database);
    return target && typesRefusal(target, formats.get(name) ?? "initial");
  };
  const replay = {
    runtime,
    log,
    codec,
    connect,
    ask,
    limits,
    unsupported,
    now: () => runtime.now(),
  };
  const plain = (sink: StreamSink) => plainSink(sink, { runtime, staging, loadRingKernel });
  const turn = new InTurn();
  const snapshots = new AnySnapshot({
    records:
      backend === undefined
        ? joinedSinks(() => {
            const wasStrict = ALL_DATABASES.map(isStrict);
            const covers = (database: number) => {
              if (
                parts.isFenced?.(database) ||
                isStrict(database) !== (wasStrict[database] ?? false)
              ) {
                throw new EntropyError(
                  "ENTROPY_NOT_APPLIED",
                  `database ${database} is being made strict. The records imported so far are valid. Send the snapshot again`,
                );
              }
              return !wasStrict[database];
            };
            const table = new TableSnapshot({ store, runtime, staging, ring, covers });
            const own = store.hasRingKernel ? table : plain(table);
            if (!ALL_DATABASES.some(isStrict)) return [own];
            const others = turn.sink(plain(new LogSnapshot(strict!()!, runtime)));
            return ALL_DATABASES.every(isStrict) ? [others] : [own, others];
          })
        : turn.sink(plain(new RecordReplay(replay))),
    commands: turn.sink(new CommandReplay(replay)),
  });
  const holds = (key: Uint8Array, database: number) =>
    isStrict(database)
      ? (strict!()!.shards?.owns(keySlot(key)) ?? true)
      : (ring?.holds(key) ?? true);
  const stored = node.persisted ? sinkOnDisk(snapshots, store, node.persisted) : snapshots;
  return new FitCheck({ runtime, settings, codec, storeOf, holds }, stored);
}

/** Sends a command directly to the backend, because the ring only routes commands that it knows. */
async function askServer(backend: Backend, command: readonly string[]): Promise<RespValue> {
  const connection = backend.share();
  if (connection === undefined) throw backend.error;
  const request = backend.codec.writeRequest(command);
  const reply = await collect(connection, 1, request, () => undefined);
  return backend.codec.parseReplies(reply).values[0]!;
}

const inMemcached = (option: string): RingletError =>
  new RingletError(
    "ENTROPY_BEHIND",
    `snapshots are not supported with a memcached backend, because memcached cannot list its keys: remove --entropy-listen and --entropy-peers, or pass ${option} to createNode()`,
  );
