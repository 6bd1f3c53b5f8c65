/**
 * Connects a node to the entropy channel, which sends and receives snapshots of the node's data or
 * of application data.
 */

import type { Backend } from "../backend/backend.ts";
import { collect } from "../backend/collect.ts";
import { RingletError } from "../base/errors.ts";
import { keySlot } from "../base/key-slot.ts";
import { limitsOf } from "../client/request-limits.ts";
import type { RequestLimits } from "../codec/request-writer.ts";
import type { RespValue } from "../codec/resp-value.ts";
import { commands } from "../commands/commands.ts";
import { AnySnapshot } from "../native-snapshot/any-snapshot.ts";
import { EntropyChannel } from "../native-snapshot/channel.ts";
import { CommandReplay } from "../native-snapshot/commands/command-replay.ts";
import { RecordReplay } from "../native-snapshot/commands/record-replay.ts";
import { EntropyError } from "../native-snapshot/entropy-error.ts";
import { FitCheck } from "../native-snapshot/fit-check.ts";
import { answeringFlushes, type FlushedTable } from "../native-snapshot/flush-question.ts";
import { InTurn } from "../native-snapshot/in-turn.ts";
import { joinedSinks } from "../native-snapshot/joined-snapshots.ts";
import { LogSnapshot } from "../native-snapshot/log-snapshot.ts";
import { typesRefusal } from "../native-snapshot/needed-formats.ts";
import { plainSink } from "../native-snapshot/plain-records.ts";
import { programSink, programSource } from "../native-snapshot/program-snapshots.ts";
import { RemovalWatches } from "../native-snapshot/removal-watches.ts";
import type { StreamSink } from "../native-snapshot/snapshot.ts";
import { Staging } from "../native-snapshot/staged-bytes.ts";
import { sinkInHome, sinkOnDisk, sourceInHome } from "../native-snapshot/stored-snapshots.ts";
import { TableSink } from "../native-snapshot/table-sink.ts";
import { verifyingSink } from "../native-snapshot/verifying-sink.ts";
import { surveyFlush } from "../ring/imports/flush-survey.ts";
import { ImportQuorums } from "../ring/imports/import-quorums.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { countFlushed, type FlushQuery } from "../store/flushed-keys.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import type { RingletNode } from "./node.ts";
import { ALL_DATABASES, type EntropyParts, inMemcached } from "./snapshot-parts.ts";
import { sourceOf } from "./snapshot-source.ts";
import { verifyingPartsOf } from "./snapshot-verification.ts";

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
      hasMarks: parts.source === undefined,
    });
  };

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
  const verifying = verifyingPartsOf(node, parts);
  /** Says whether a client has been active since the last flush question, with which an import begins. */
  let sinceQuestion: (() => Promise<boolean>) | undefined;
  const asked = async () => {
    sinceQuestion = await verifying.watchClients();
  };
  const replay = {
    runtime,
    log,
    codec,
    connect,
    ask,
    limits,
    unsupported,
    areClientsActive: backend === undefined ? async () => sinceQuestion?.() ?? true : undefined,
    now: () => runtime.now(),
  };
  const plain = (sink: StreamSink) => plainSink(sink, { runtime, staging, loadRingKernel });
  const replicated = ring && {
    holds: (key: Uint8Array) => ring.holds(key),
    replicas: () =>
      ring.topology.members.length === 1
        ? undefined
        : new ImportQuorums({ ring, runtime, settings }),
  };
  const removals = new RemovalWatches(runtime);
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
            const table = new TableSink({ store, runtime, ring: replicated, covers, removals });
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
  const verified = verifyingSink(stored, {
    ...verifying,
    storeOf,
    holds,
    removals,
  });
  const checked = new FitCheck({ runtime, settings, codec, ownStore, storeOf, holds }, verified);
  const sink = answeringFlushes(
    { codec, asked, tables: () => flushedTables(node, parts) },
    checked,
  );
  return {
    async take(stream, from) {
      // A cluster that has just started may be about to add databases.
      const wait = strict?.()?.databaseWait;
      await wait?.until(wait.expected - 1);
      return sink.take(stream, from).catch(explainClosed);
    },
  };
}

/**
 * Converts CLOSED from the import's internal client connection to ENTROPY_NOT_APPLIED, which says
 * what happened to the snapshot and what to do. Rethrows any other error.
 */
function explainClosed(error: unknown): never {
  if (!(error instanceof RingletError) || error.code !== "CLOSED") throw error;
  throw new EntropyError(
    "ENTROPY_NOT_APPLIED",
    "the node was stopped, or has lost the connection that imports the stream. It may have applied the stream in part or in full, and may not have stored it. Send the snapshot again",
    { cause: error },
  );
}

function flushedTables(node: RingletNode, { strict }: EntropyParts): FlushedTable[] {
  const { runtime, settings, store, ring, backend } = node;
  if (backend !== undefined) return [];
  const others = strict?.();
  const countIn = async (table: EmbeddedStore | undefined, query: FlushQuery) => ({
    copies: table === undefined ? [] : [await countFlushed(table, runtime, query)],
    isComplete: table !== undefined,
  });
  const timeoutMs = settings.get("entropyTimeoutMs");
  const own: FlushedTable = {
    covers: (database) => database < store.databases.length && others?.covers(database) !== true,
    isShard: false,
    count: (query) =>
      ring ? surveyFlush({ ring, runtime, store, timeoutMs }, query) : countIn(store, query),
  };
  if (others === undefined) return [own];
  const logged: FlushedTable = {
    covers: (database) =>
      database < (others.store?.databases.length ?? DATABASES) && others.covers(database),
    isShard: others.shards !== undefined,
    count: async (query) => countIn((await others.isCaughtUp()) ? others.store : undefined, query),
  };
  return [own, logged];
}

/** Sends a command directly to the backend, because the ring only routes commands that it knows. */
async function askServer(backend: Backend, command: readonly string[]): Promise<RespValue> {
  const connection = backend.share();
  if (connection === undefined) throw backend.error;
  const request = backend.codec.writeRequest(command);
  const reply = await collect(connection, 1, request, () => undefined);
  return backend.codec.parseReplies(reply).values[0]!;
}
