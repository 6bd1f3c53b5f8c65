// Executes the runs in a batch that the kernel has gathered, including the host's commands in them.

import type { GrowingBytes } from "../../../base/growing-bytes.ts";
import { latin1 } from "../../../base/latin1.ts";
import { EXECUTE, RUN_COMMAND } from "../../../base/layouts/runs.ts";
import { replyTooLongForLink } from "../../../base/link-size-texts.ts";
import { NUMBERED_COMMANDS } from "../../../base/run-commands.ts";
import type { ScriptRunner } from "../../../commands/scripting/script-runner.ts";
import { errorReply, isError, isNull, itemEnd } from "../../../engine/encoded-replies.ts";
import { Arguments } from "../../../store/arguments.ts";
import { CONNECTION, CONTEXT } from "../../../store/kernel/kernel.ts";
import { replyTooLong } from "../../../store/reply.ts";
import { DECLINED, unlessLongWrite } from "../../../store/slices/long-removal.ts";
import { makeRoomForWrites } from "../../../store/write-memory.ts";
import type { LocalCommand, RunOptions } from "../local-commands.ts";
import type { RingContext } from "../ring-context.ts";
import type { ScriptReach } from "../script-reach.ts";
import { allowsUndeclaredKeys } from "../script-reach.ts";
import { FIRST_KEY_OF_SCRIPT } from "../script-words.ts";
import type { BatchChanges } from "./batch-changes.ts";
import type { BatchPlace } from "./entry-runner.ts";
import { isPop, numberedCommands } from "./run-commands.ts";
import type { RunContext } from "./run-context.ts";
import {
  appendFailure,
  endRunResult,
  MAX_BYTES_BEFORE_ENTRY,
  RESULT_HEADER_BYTES,
  type RunPlace,
} from "./run-format.ts";
import { runKernelOf } from "./run-kernel.ts";
import { appendAborted, appendQueued } from "./run-transactions.ts";

/** The replicas and the level of a batch, and its output so far. */
export interface RunOutput extends BatchPlace {
  readonly result: GrowingBytes;
  readonly changes: BatchChanges;
  /** The reports of the error replies, in the format of run-format.ts. */
  readonly failures: number[];
  /** The Runtime.monotonic() time after which the host starts no further command. */
  readonly endsAt: number;
  /** The size of the largest result that can be sent to the client's member. */
  readonly maxResultBytes: number;
}

/**
 * No further commands of a batch run once its replies have this many bytes. The client's member
 * sends them again when the client has read the earlier replies.
 */
const MAX_RESULT_BYTES = 4 * 1024 * 1024;

/** The space that is left in a result for the error that may replace a reply. */
const ERROR_BYTES = 256;

/** The field that has CTX_DIGEST (assembly/kernel/ring/execute/execute.ts). */
const DIGEST_FIELD = CONTEXT.runGroup;

/** The first byte of a single value, which is sent whatever its length. */
const DOLLAR = 36;
/** The errors that the kernel can count, and that every replica would give. */
const COMMON_ERROR = /^-(ERR|WRONGTYPE) /;
/** Other errors that always mean that nothing was written. */
const GROUP_ERROR = /^-(BUSYGROUP|NOGROUP) /;

export class KernelRuns {
  readonly #context: RingContext;
  readonly #kernelContext: RunContext;
  readonly #args: Arguments;
  /** The commands by their numbers in the kernel. */
  readonly #commands: readonly (LocalCommand | undefined)[];

  constructor(context: RingContext, kernelContext: RunContext) {
    this.#context = context;
    this.#kernelContext = kernelContext;
    this.#args = new Arguments(context.store.memory);
    this.#commands = numberedCommands().map((name) => context.local.get(name));
  }

  /** Executes consecutive runs. Kernel commands in a row replicate only the final state of a key. */
  execute(batch: Uint8Array, runs: readonly RunPlace[], writes: boolean, output: RunOutput): void {
    const { runtime, sole, store } = this.#context;
    store.setNow(runtime.now());
    const input = this.#kernelContext.place(batch);
    const replicates = writes && !sole.isRunning;
    if (replicates) store.beginEffects(false);
    try {
      for (const run of runs) this.#run(run, input, writes, output);
    } finally {
      if (replicates) store.endFramesInto(output.changes);
    }
    if (writes) store.afterCommand();
  }

  /** Executes as much of a run as possible, and appends the outcome. */
  #run(run: RunPlace, input: number, writes: boolean, output: RunOutput): void {
    const { result } = output;
    const context = this.#kernelContext;
    const header = result.take(RESULT_HEADER_BYTES);
    const [start, end] = [input + run.start, input + run.end];
    let at = start;
    // The kernel does not generate the notifications about missing keys.
    let toHost = this.#context.store.watch?.reportsMisses === true;
    const maxBytes = Math.min(MAX_RESULT_BYTES, output.maxResultBytes / 2);
    while (at < end && !toHost && result.length < maxBytes) {
      const status = this.#step(run, at, end, output);
      at = context.field(CONTEXT.consumed);
      if (status === EXECUTE.stopped) break;
      if (status === EXECUTE.failed || status === EXECUTE.write) continue;
      const isRunCommand = context.field(CONTEXT.command) >= RUN_COMMAND.first;
      if (isRunCommand && this.#isSpent(output)) break;
      const next = context.field(CONTEXT.large);
      if (status === EXECUTE.returned) toHost = true;
      else if (status === EXECUTE.host) toHost = !this.#runOnHost(run, writes, output);
      else if (this.#lacksScript() || this.#mayMeetLock(output)) toHost = true;
      else if (status === EXECUTE.script) toHost = !this.#script(run, writes, output);
      else toHost = !writes || !this.#transaction(run, output);
      if (!toHost) at = next;
    }
    endRunResult(result, header, at - start, toHost);
  }

  /** Returns true if a script, which may be in a transaction, could use a locked key that it has not declared. */
  #mayMeetLock(output: RunOutput): boolean {
    return this.#context.port.claims?.locks.isEmpty === false && allowsUndeclaredKeys(output);
  }

  /** Returns true if a batch has made some progress, and should now send its replies. */
  #isSpent({ result, endsAt }: RunOutput): boolean {
    if (result.length === RESULT_HEADER_BYTES) return false;
    return result.length > MAX_BYTES_BEFORE_ENTRY || this.#context.runtime.monotonic() > endsAt;
  }

  /**
   * Runs commands until the kernel stops, and appends their replies. Returns one of EXECUTE. With
   * keyspace notifications, the kernel stops after each write, and the status is EXECUTE.write.
   */
  #step(run: RunPlace, at: number, end: number, output: RunOutput): number {
    const { store } = this.#context;
    const { watch } = store;
    const status = this.#inKernel(run, at, end, watch !== undefined, output);
    if (status !== EXECUTE.write) return status;
    const context = this.#kernelContext;
    const start = context.field(CONTEXT.consumed);
    const next = context.field(CONTEXT.large);
    const { command } = this.#handedCommand();
    const ofWrite = watch!.around(
      { store, command, args: this.#handedArgs(), database: run.database },
      () => this.#inKernel(run, start, next, false, output),
    );
    return ofWrite === EXECUTE.stopped ? EXECUTE.write : ofWrite;
  }

  #inKernel(
    { database, flags }: RunPlace,
    at: number,
    end: number,
    stopsAtWrites: boolean,
    output: RunOutput,
  ): number {
    const { store } = this.#context;
    const context = this.#kernelContext;
    const status = runKernelOf(store).executeRun(
      context.address,
      database,
      flags,
      at,
      end,
      stopsAtWrites,
    );
    const { bytes } = store.memory;
    const start = context.field(CONTEXT.output);
    const length = context.field(CONTEXT.outLength);
    output.result.addRange(bytes, start, start + length);
    if (status === EXECUTE.failed) {
      output.failures.push(
        context.field(CONTEXT.command),
        bytes[context.field(CONTEXT.large) + 1]!,
      );
    }
    return status;
  }

  /**
   * Runs the command that the kernel has handed over. Returns false if it has had no effect and must
   * go through the client's host: a long read or removal, a pop that must block, or an error such
   * as OOM.
   */
  #runOnHost(run: RunPlace, writes: boolean, output: RunOutput): boolean {
    const { local, sole, store } = this.#context;
    const number = this.#kernelContext.field(CONTEXT.command);
    const args = this.#handedArgs();
    const found = this.#handedCommand();
    // The kernel hands over its own reads if they are long.
    if (found.writes ? !writes : number < RUN_COMMAND.first) return false;
    const isOwnChange = found.writes && isOrdinary(number) && !sole.isRunning;
    if (isOwnChange) this.#nextChange(output, true);
    const reply = found.writes
      ? unlessLongWrite(store, found.name, () => local.runInPlace(found, args, optionsOf(run)))
      : local.readAtOnce(found, args, optionsOf(run));
    const mayHaveWritten = isOwnChange ? this.#nextChange(output, false) : found.writes;
    if (reply === DECLINED) return false;
    if (reply === undefined || (isNull(reply) && isPop(found.command))) return false;
    if (isError(reply)) {
      const text = latin1(reply);
      if (mayHaveWritten ? GROUP_ERROR.test(text) : !COMMON_ERROR.test(text)) return false;
    }
    this.#appendLimited(reply, output);
    return true;
  }

  /**
   * Returns true if the script or transaction that the kernel has described calls a script by a digest
   * that is not cached here. The client's host then sends the source instead, if it has it.
   */
  #lacksScript(): boolean {
    const { memory, scripts } = this.#context.store;
    const digest = this.#kernelContext.field(DIGEST_FIELD);
    return (
      digest !== 0 && !(scripts as ScriptRunner | undefined)?.hasDigestAt(memory.bytes, digest)
    );
  }

  /**
   * Runs the script that the kernel has handed over, as a change of its own. Returns false if this
   * node has refused its first write, so that the client's host must try another replica.
   */
  #script(run: RunPlace, writes: boolean, output: RunOutput): boolean {
    const { local, runtime, sole, store } = this.#context;
    const found = this.#handedCommand();
    if (found.writes && !writes) return false;
    const isOwnChange = found.writes && !sole.isRunning;
    store.setNow(runtime.now());
    if (isOwnChange) this.#nextChange(output, true);
    const args = this.#handedArgs();
    const reply = local.runInPlace(found, args, optionsOf(run), this.#reachOf(args, run, output));
    const wroteNothing = isOwnChange && !this.#nextChange(output, false);
    // Update the cached time for the next commands, because a script can run for seconds.
    store.setNow(runtime.now());
    if (wroteNothing && local.refusalIn(reply, found) !== undefined) return false;
    this.#appendLimited(reply, output);
    return true;
  }

  /** Returns the keys that a script may use. The kernel has checked its number of keys. */
  #reachOf(args: Arguments, { database }: RunPlace, { set, level }: BatchPlace): ScriptReach {
    const end = FIRST_KEY_OF_SCRIPT + Number(args.text(FIRST_KEY_OF_SCRIPT - 1));
    const keys: Uint8Array[] = [];
    for (let index = FIRST_KEY_OF_SCRIPT; index < end; index++) keys.push(args.bytes(index));
    return this.#context.embedded.reachOf(keys, set, { database, level });
  }

  /** Runs the transaction that the kernel has described. Returns false if there is no memory for it. */
  #transaction(run: RunPlace, output: RunOutput): boolean {
    const { local, runtime, sole, store } = this.#context;
    const { result } = output;
    const context = this.#kernelContext;
    let at = context.field(CONTEXT.argv);
    const end = at + context.field(CONTEXT.argc);
    const writes = context.field(CONTEXT.runWrites);
    if (writes > 0 && !makeRoomForWrites(store, end - at, writes)) return false;
    const commands = context.field(CONTEXT.runCommands);
    if (this.#isAborted(run, output)) {
      appendAborted(result, commands, optionsOf(run).protocol);
      return true;
    }
    appendQueued(result, commands);
    const replicates = writes > 0 && !sole.isRunning;
    if (replicates) this.#nextChange(output, true);
    const linkBytes = freeBytesOf(output) - commands * ERROR_BYTES;
    const limitBytes = Math.min(store.replyLimitBytes, linkBytes);
    let left = limitBytes;
    let ranScript = false;
    while (at < end) {
      const start = result.length;
      const status = this.#step(run, at, end, output);
      at = context.field(CONTEXT.consumed);
      left = this.#limit(result, start, left, limitBytes);
      const isScript = status === EXECUTE.script;
      if (status !== EXECUTE.host && status !== EXECUTE.returned && !isScript) continue;
      ranScript ||= isScript;
      at = context.field(CONTEXT.large);
      const options = optionsOf(run, limitBytes === linkBytes ? undefined : left);
      const args = this.#handedArgs();
      const reach = isScript ? this.#reachOf(args, run, output) : undefined;
      const reply = local.runInPlace(this.#handedCommand(), args, options, reach);
      const fits = reply.length <= left;
      this.#append(fits ? reply : this.#tooLong(limitBytes), output);
      if (fits) left -= reply.length;
    }
    if (replicates) this.#nextChange(output, false);
    if (ranScript) store.setNow(runtime.now());
    return true;
  }

  /** Returns true if a key that the transaction of a run watches has changed. */
  #isAborted({ watched }: RunPlace, output: RunOutput): boolean {
    if (watched === undefined) return false;
    const { embedded, sole } = this.#context;
    // The versions must include all writes of the earlier runs.
    if (!sole.isRunning) this.#nextChange(output, false);
    return embedded.haveChanged(watched.keys);
  }

  /** Ends the current change and starts another. Returns false if the ended change is empty. */
  #nextChange({ changes }: RunOutput, hasOneStamp: boolean): boolean {
    const { store } = this.#context;
    const bytes = store.endFramesInto(changes);
    store.beginEffects(hasOneStamp);
    return bytes > 0;
  }

  /** Replaces the replies from `start` on that exceed `left` bytes with errors. Returns the bytes left. */
  #limit(result: GrowingBytes, start: number, left: number, limitBytes: number): number {
    if (result.length - start <= left) return left - (result.length - start);
    const replies = result.bytes.slice(start, result.length);
    result.length = start;
    for (let at = 0; at < replies.length;) {
      const reply = replies.subarray(at, itemEnd(replies, at));
      at += reply.length;
      const fits = reply.length <= left;
      result.add(fits ? reply : this.#tooLong(limitBytes));
      if (fits) left -= reply.length;
    }
    return left;
  }

  /** Returns the error for a reply that exceeds the output limit, or else the space in a frame. */
  #tooLong(limitBytes: number): Uint8Array {
    const isOfLink = limitBytes !== this.#context.store.replyLimitBytes;
    return errorReply(
      isOfLink
        ? `ERR ${replyTooLongForLink(limitBytes, this.#context.store.advice)}`
        : replyTooLong({ limitBytes }),
    );
  }

  /** Returns the command that the kernel has handed to the host. */
  #handedCommand(): LocalCommand {
    return this.#commands[this.#kernelContext.field(CONTEXT.command)]!;
  }

  /** Returns the arguments of that command. */
  #handedArgs(): Arguments {
    const context = this.#kernelContext;
    return this.#args.point(context.field(CONTEXT.argv), context.field(CONTEXT.argc));
  }

  /** Appends the reply to that command. */
  #append(reply: Uint8Array, { result, failures }: RunOutput): void {
    result.add(reply);
    if (isError(reply)) appendFailure(failures, this.#kernelContext.field(CONTEXT.command), reply);
  }

  /** Like #append(), but replaces a reply that exceeds the output limit or a frame with an error. */
  #appendLimited(reply: Uint8Array, output: RunOutput): void {
    const { replyLimitBytes } = this.#context.store;
    const linkBytes = freeBytesOf(output);
    const limitBytes = reply[0] === DOLLAR ? linkBytes : Math.min(linkBytes, replyLimitBytes);
    this.#append(reply.length > limitBytes ? this.#tooLong(limitBytes) : reply, output);
  }
}

const freeBytesOf = ({ maxResultBytes, result, failures }: RunOutput): number =>
  maxResultBytes - result.length - failures.length;

const isOrdinary = (number: number): boolean => number >= NUMBERED_COMMANDS.length;

const optionsOf = ({ database, flags }: RunPlace, readLimitBytes?: number): RunOptions => ({
  database,
  readLimitBytes,
  protocol: flags & CONNECTION.resp3 ? 3 : 2,
  noTouch: (flags & CONNECTION.noTouch) !== 0,
});
