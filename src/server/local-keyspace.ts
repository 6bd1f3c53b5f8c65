// The keyspace of a standalone node: commands run directly on the node's own table.

import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import type { CommandRow } from "../engine/command-table.ts";
import { errorText } from "../engine/error-text.ts";
import type { LaterReply } from "../engine/kernel-driver.ts";
import type { Keyspace, KeyspaceDisk } from "../engine/keyspace.ts";
import { runCommand } from "../engine/run-command.ts";
import { SlicedReply } from "../engine/sliced-reply.ts";
import type { EndedTransaction, RunQueued } from "../engine/transaction.ts";
import type { Arguments } from "../store/arguments.ts";
import type { ChangeStreams } from "../store/changes/streams.ts";
import { CommandError } from "../store/command.ts";
import type { CommandWatch } from "../store/command-watch.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { replyTooLong } from "../store/reply.ts";
import type { Slicer } from "../store/slices/slicer.ts";
import type { WaitRequest } from "../store/waits/wait-request.ts";
import { makeRoomForWrites } from "../store/write-memory.ts";
import { block } from "./blocked-commands.ts";
import type { ClientState } from "./client-state.ts";
import type { ClientRegistry } from "./clients.ts";
import type { QueuedCommands } from "./queued-commands.ts";
import { runTransaction } from "./run-transaction.ts";
import type { ServingState } from "./serving-state.ts";
import type { Statistics } from "./statistics.ts";

export interface LocalKeyspaceParts {
  readonly store: EmbeddedStore;
  readonly changes: ChangeStreams;
  readonly persisted: PersistedTable | undefined;
  readonly state: Pick<ServingState, "bucket">;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly clients: ClientRegistry;
  readonly slicer: Slicer;
  readonly isPaused: () => boolean;
  readonly queued: QueuedCommands;
  readonly statistics: Statistics;
}

export class LocalKeyspace implements Keyspace<ClientState> {
  readonly store: EmbeddedStore;
  readonly changes: ChangeStreams;
  readonly #parts: LocalKeyspaceParts;

  constructor(parts: LocalKeyspaceParts) {
    this.#parts = parts;
    this.store = parts.store;
    this.changes = parts.changes;
    parts.clients.onAdd(({ session }) => {
      if (this.store.watch !== undefined) session.setHostOnly("events", true);
    });
  }

  get disk(): KeyspaceDisk | undefined {
    return this.#parts.persisted ?? this.#parts.state.bucket?.home?.disk;
  }

  covers(): boolean {
    return true;
  }

  admit(client: ClientState, row: CommandRow, args: Arguments): void {
    this.requireDisk(client, row);
    this.requireContainerMemory(client, row, args);
    const { transaction } = client;
    const { store } = this;
    let fits = true;
    if (row.fullName === "exec") {
      if (transaction?.denyOom) fits = store.makeRoom(transaction.bytes);
    } else if (row.denyOom) fits = makeRoomForWrites(store, args.totalBytes);
    else if (transaction !== undefined && !row.facts.isRunInMulti) fits = store.makeRoom(0);
    if (!fits) throw store.outOfMemory();
  }

  /** Rejects a write that would take the last memory of the node's container. */
  protected requireContainerMemory(client: ClientState, row: CommandRow, args: Arguments): void {
    const { store } = this;
    const limit = store.containerLimit;
    // A transaction that has been admitted must not stop halfway.
    if (limit === undefined || store.waits.isHeld) return;
    const queued = row.fullName === "exec" ? client.transaction : undefined;
    if (!(queued ?? row).denyOom || limit.admits(store, queued?.bytes ?? args.totalBytes)) return;
    throw new CommandError(limit.error);
  }

  /** Rejects a write while the node is unable to persist it. */
  protected requireDisk({ transaction }: ClientState, row: CommandRow): void {
    const { refusal } = this.store;
    if (refusal === undefined) return;
    const writes = row.fullName === "exec" ? transaction?.writes : row.write;
    if (writes === true) throw new CommandError(refusal);
  }

  run(
    client: ClientState,
    row: CommandRow,
    args: Arguments,
    reply: RespWriter,
    inTransaction: boolean,
  ): LaterReply | undefined {
    const { store, slicer } = this.#parts;
    const { database, noTouch } = client;
    if (!inTransaction && row.facts.group === "scripting") store.changes.beforeScript();
    // No other client may run during a transaction, so its commands neither yield nor block.
    return runCommand(store, row, args, reply, {
      database,
      noTouch,
      client,
      scriptReads: client.tracker,
      notifies: true,
      onWork: inTransaction
        ? undefined
        : (work) => {
            const errorTextOf = this.#errorTextOf(row, reply);
            // If the changes are held already, the work is the suspended script itself.
            const pausedBy = store.changes.isHeld ? undefined : store.changes;
            const sliced = new SlicedReply({ slicer, work, reply, errorTextOf, pausedBy });
            const later = sliced.begin(reply);
            if (later !== undefined && row.write && pausedBy !== undefined) slicer.noteWrite(later);
            return later;
          },
      onWait: inTransaction ? undefined : (request) => this.#block(client, row, args, request),
    });
  }

  /** Blocks a client, and runs its command again whenever one of its keys may have data. */
  #block(client: ClientState, row: CommandRow, args: Arguments, request: WaitRequest): LaterReply {
    const { store } = this.#parts;
    // Only the first attempt counts as a keyspace hit or miss.
    const retried = { ...row, reads: false };
    return block(this.#parts, client, row, args, request, (again, reply) => {
      let waits = false;
      runCommand(store, retried, again, reply, {
        database: client.database,
        noTouch: client.noTouch,
        client,
        notifies: true,
        onWait: () => {
          waits = true;
          return undefined;
        },
        errorTextOf: this.#errorTextOf(row, reply),
      });
      // The invalidations of the command's own writes follow its reply.
      if (!waits && client.tracker !== undefined) client.tracker.pending.isHeld = true;
      return waits;
    });
  }

  #errorTextOf({ fullName: command }: CommandRow, reply: RespWriter): (error: unknown) => string {
    const { log } = this.#parts;
    return (error) => errorText(error, { command, log, tooLong: () => replyTooLong(reply) });
  }

  watch(client: ClientState, args: Arguments, reply: RespWriter): LaterReply | undefined {
    for (let i = 1; i < args.length; i++) client.watched.add(this.store, client.database, args, i);
    reply.ok();
    return undefined;
  }

  exec(
    { tracker }: ClientState,
    { queue }: EndedTransaction,
    runQueued: RunQueued,
    reply: RespWriter,
  ): LaterReply | undefined {
    reply.array(queue.names.length);
    runTransaction(this.store, () => {
      for (let index = 0; index < queue.names.length; index++) {
        tracker?.beforeQueued(queue, index);
        runQueued(queue.encoded(index), reply);
      }
    });
    this.#parts.queued.recycle(queue);
    return undefined;
  }

  notifyWith(watch: CommandWatch<EmbeddedStore> | undefined): void {
    if (watch === this.store.watch) return;
    this.store.watch = watch;
    for (const { session } of this.#parts.clients) {
      session.setHostOnly("events", watch !== undefined);
    }
  }
}
