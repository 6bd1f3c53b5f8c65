/** Runs a write of an offline page exactly once. */

import { latin1 } from "../../base/latin1.ts";
import { whyNotReplayable } from "../../commands/replayable.ts";
import { fitsArity } from "../../engine/command-table.ts";
import { type LaterReply, laterBytes } from "../../engine/kernel-driver.ts";
import { encodedCommand } from "../../engine/transaction.ts";
import { Arguments } from "../../store/arguments.ts";
import { type DeviceStep, devicesOf } from "../../store/changes/devices.ts";
import { CommandError, syntaxError, wrongArity } from "../../store/command.ts";
import { runTransaction } from "../run-transaction.ts";
import type { ServerRow, SessionCall } from "../session-command.ts";
import { readCount, readStep, requireSync } from "./device-steps.ts";

/** The index of the first command's argument count. */
const FIRST_COMMAND = 5;
const TEXT = new TextEncoder();
const MINUS = 45;
const NOTHING = new Uint8Array(0);

/** Runs RINGLET SYNC-WRITE. Throws CommandError or OutOfMemory if the failure is temporary. */
export function runDeviceWrite(call: SessionCall): LaterReply | undefined {
  const { host, session } = call;
  requireSync(call);
  const number = readCount(call, 3, "the number of a write", 1);
  const confirmed = readCount(call, 4, "the confirmed number", 0);
  let step: DeviceStep = { ...readStep(call), number, confirmed };
  let commands = splitCommands(call);
  let rows: ServerRow[] = [];
  try {
    rows = commands.map((args) => requireReplayable(call, args));
  } catch (error) {
    // A table that could not load its commands may know this one after a restart.
    if (!(error instanceof CommandError) || error === host.table.refusal) throw error;
    step = { ...step, refusal: TEXT.encode(error.message) };
    commands = [];
  }
  admit(call, rows);
  const words = commands.map((args) => args.copy());
  if (host.strict?.covers(session.database)) {
    return laterBytes(host.strict.runForDevice(session, step, words));
  }
  runHere(call, step, words);
  return undefined;
}

/** Returns the arguments of each command of the write. Throws CommandError. */
function splitCommands(call: SessionCall): Arguments[] {
  const { args, host } = call;
  const commands: Arguments[] = [];
  for (let at = FIRST_COMMAND; at < args.length;) {
    const count = readCount(call, at++, "the number of a command's arguments", 1);
    if (at + count > args.length) throw syntaxError();
    commands.push(new Arguments(host.store.memory).point(args.address + at * 8, count));
    at += count;
  }
  return commands;
}

/** Returns the row of a command. Throws CommandError if the command is refused for good. */
function requireReplayable({ host, session }: SessionCall, args: Arguments): ServerRow {
  session.disabled?.require(args);
  const row = host.table.find(args);
  if (!fitsArity(row.facts, args.length)) throw wrongArity(row.fullName);
  const reason =
    row.keyspace === undefined
      ? "it is not a command on keys"
      : whyNotReplayable(row.facts, (index) =>
          index < args.length ? args.word(index) : undefined,
        );
  if (reason !== undefined) {
    throw new CommandError(
      `ERR '${row.fullName}' cannot be part of an offline write, because ${reason}. Nothing was run`,
    );
  }
  host.access.require(session, row, args, session.database);
  return row;
}

/** Throws CommandError or OutOfMemory if the node cannot run the commands at the moment. */
function admit({ host, session, args }: SessionCall, rows: readonly ServerRow[]): void {
  const keyspace = host.keyspaces.of(session.database);
  for (const row of new Set(rows)) {
    const refusal = host.state.refusal(row.write);
    if (refusal !== undefined) throw new CommandError(`ERR ${refusal}`);
    // The arguments of the whole write make the keyspace check the memory for all its commands.
    keyspace.admit(session, row, args);
  }
}

/** Runs a write on a standalone node, and records it in the disk entry that has its effects. */
function runHere(
  { host, session, reply }: SessionCall,
  step: DeviceStep,
  commands: readonly (readonly Uint8Array[])[],
): void {
  const devices = devicesOf(host.store);
  const finished = devices.begin(step);
  if (finished !== undefined) {
    reply.raw(finished);
    return;
  }
  reply.array(commands.length);
  runTransaction(host.store, () => {
    const errors: Uint8Array[] = [];
    for (const command of commands) {
      const start = reply.length;
      host.runQueued(session, encodedCommand(command), reply);
      const written = reply.view().subarray(start);
      const error = written[0] === MINUS ? written.slice() : NOTHING;
      // Nothing has changed yet, so the write can wait for free memory.
      if (errors.length === 0 && latin1(error).startsWith("-OOM ")) {
        throw new CommandError(latin1(error).slice(1, -2));
      }
      errors.push(error);
    }
    devices.finish(step, errors);
  });
}
