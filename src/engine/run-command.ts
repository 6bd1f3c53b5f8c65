// Runs a command on the keys of one table. Every command that the kernel does not run itself ends
// here, whether it comes from a client, a ring member, the Raft log or a script.

import type { RespWriter } from "../codec/resp-writer.ts";
import { requireFormatOf } from "../commands/ring-formats.ts";
import { replyNothing } from "../commands/waiting.ts";
import type { Arguments } from "../store/arguments.ts";
import type { Call, Command, ScriptReads } from "../store/command.ts";
import type { Database, Key } from "../store/database.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { LongReply } from "../store/slices/steps.ts";
import { type LongWork, runNow } from "../store/slices/steps.ts";
import type { WaitRequest } from "../store/waits/wait-request.ts";
import type { CommandRow } from "./command-table.ts";
import { runOnWatchedStreams } from "./group-changes.ts";
import type { KernelDriver, LaterReply } from "./kernel-driver.ts";

/** The parts of a command's row that are needed to run it. `keyspace` must be set. */
export type RunnableRow = Pick<CommandRow, "keyspace" | "fullName" | "reads">;

/** Everything that differs between the callers of runCommand(). */
export interface RunOptions {
  /** The index of a database, or of the store's staging index. */
  readonly database: number;
  /** CLIENT NO-TOUCH. A script omits it, so that its commands follow the script's client. */
  readonly noTouch?: boolean;
  /** Becomes Call.client. */
  readonly client?: unknown;
  readonly isOfScript?: boolean;
  /** Becomes Call.scriptReads. */
  readonly scriptReads?: ScriptReads | undefined;
  /** Whether the command produces keyspace notifications, if they are enabled. */
  readonly notifies?: boolean;
  /**
   * Takes over the rest of a long command. By default it is finished before runCommand() returns.
   */
  readonly onWork?: ((work: LongWork) => LaterReply | undefined) | undefined;
  /** True if no other command runs between the steps of that work, as in a Raft entry. */
  readonly isExclusive?: boolean;
  /** Takes over a blocking command that found no data. By default it replies as after a timeout. */
  readonly onWait?: ((request: WaitRequest) => LaterReply | undefined) | undefined;
  /**
   * Returns the error reply that replaces the reply if the command throws. By default it throws.
   */
  readonly errorTextOf?: (error: unknown) => string;
}

/** Runs a command whose arity has been checked. Writes its reply, or returns a promise of it. */
export function runCommand(
  store: EmbeddedStore,
  row: RunnableRow,
  args: Arguments,
  reply: RespWriter,
  options: RunOptions,
): LaterReply | undefined {
  const { database, noTouch, onWork, onWait, errorTextOf } = options;
  const command = row.keyspace!;
  const before = reply.length;
  const table = store.databases[database] ?? store.staging;
  const call = new CommandCall(store, table, args, reply, options);
  if (noTouch !== undefined) store.countsAccesses = !noTouch || row.fullName === "touch";
  store.countsHits = row.reads;
  store.countedArgument = 0;
  try {
    requireFormatOf(store, command);
    if (store.watch === undefined || options.notifies !== true) start(command, call);
    else
      store.watch.around({ store, command, args, database, rest: call }, () =>
        start(command, call),
      );
    // The steps of a long command look up keys that have already counted.
    store.countsHits = false;
    if (call.work !== undefined && onWork !== undefined) return onWork(call.work);
    if (call.waitRequest !== undefined && onWait !== undefined) return onWait(call.waitRequest);
    call.finish();
  } catch (error) {
    if (errorTextOf === undefined) throw error;
    reply.errorInstead(before, errorTextOf(error));
  } finally {
    store.countsHits = false;
  }
  return undefined;
}

function start(command: Command, call: Call): void {
  if (call.store.watchedStreams.isEmpty || command.group !== "stream") command.run(call);
  else runOnWatchedStreams(command, call);
}

/**
 * Has the kernel run the command that it has handed to `driver`, with keyspace notifications. Returns
 * false if the command must be passed to runCommand() instead.
 */
export function runHandedCommand(
  store: EmbeddedStore,
  { keyspace: command, reads }: RunnableRow,
  driver: KernelDriver,
  database: number,
): boolean {
  const { watch } = store;
  if (watch === undefined || command === undefined) return driver.runHanded();
  // A read that the kernel cannot finish would report its missing keys twice.
  if (reads) return !watch.reportsMisses && driver.runHanded();
  return watch.around({ store, command, args: driver.handedArgs, database }, driver.runHanded);
}

class CommandCall implements Call {
  readonly store: EmbeddedStore;
  readonly database: Database;
  readonly args: Arguments;
  readonly reply: LongReply;
  readonly client: unknown;
  readonly isOfScript: boolean;
  readonly scriptReads: ScriptReads | undefined;
  readonly mayYield: boolean;
  /** The rest of a long command. */
  work: LongWork | undefined;
  /** Set by a blocking command that found no data. */
  waitRequest: WaitRequest | undefined;

  constructor(
    store: EmbeddedStore,
    database: Database,
    args: Arguments,
    reply: LongReply,
    origin: Pick<RunOptions, "client" | "isOfScript" | "scriptReads" | "onWork" | "isExclusive">,
  ) {
    this.store = store;
    this.database = database;
    this.args = args;
    this.reply = reply;
    this.client = origin.client;
    this.isOfScript = origin.isOfScript === true;
    this.scriptReads = origin.scriptReads;
    this.mayYield = origin.onWork !== undefined && origin.isExclusive !== true;
  }

  key(index: number): Key {
    return { pointer: this.args.pointer(index), length: this.args.size(index), argument: index };
  }

  goOn(work: LongWork): void {
    this.work = work;
  }

  waitFor(request: WaitRequest): void {
    this.waitRequest = request;
  }

  runInner(command: Pick<Command, "run">, args: Arguments, reply: LongReply): void {
    const inner = new CommandCall(this.store, this.database, args, reply, {});
    command.run(inner);
    inner.finish();
  }

  /** Completes the command without yielding to other clients. */
  finish(): void {
    if (this.work !== undefined) runNow(this.work.steps(this.reply), this.store.kernel.progress);
    if (this.waitRequest !== undefined) replyNothing(this.reply, this.waitRequest);
  }
}
