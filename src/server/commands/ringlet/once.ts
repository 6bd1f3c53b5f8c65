// RINGLET ONCE: runs a numbered command at most once, even if the client resends it.

import { RingletError } from "../../../base/errors.ts";
import { UNKNOWN } from "../../../base/outcome-texts.ts";
import { readInteger } from "../../../commands/parse.ts";
import type { NumberedWrite } from "../../../engine/client.ts";
import type { CommandRow } from "../../../engine/command-table.ts";
import { errorReply } from "../../../engine/encoded-replies.ts";
import { laterBytes } from "../../../engine/kernel-driver.ts";
import { ringErrorText } from "../../../ring/commands/ring-error.ts";
import { CommandError } from "../../../store/command.ts";
import type { ClientState } from "../../client-state.ts";
import { type CommandHost, type SessionCommand, subcommand } from "../../session-command.ts";
import { RINGLET } from "./family.ts";

export const once: SessionCommand = subcommand(
  RINGLET,
  {
    name: "once",
    isForAnyTicket: true,
    ofConnection: true,
    arity: -4,
    shards: "refused",
    syntax: "number command [arg [arg ...]]",
    since: "1.0.0",
    complexity: "Depends on the command.",
    summary:
      "Runs a command at most once, under a number that increases within a RINGLET RESUME series. A repeated number returns the original reply.",
  },
  ({ host, session, args, inTransaction }) => {
    const { writeSeries: series, strictSeries } = session;
    if (series === undefined && strictSeries === undefined) {
      throw new CommandError("ERR nothing was run: begin a series with RINGLET RESUME");
    }
    if (inTransaction || args.word(3) === "ringlet") {
      throw new CommandError(
        "ERR nothing was run: RINGLET ONCE cannot be used in a transaction or with a RINGLET command",
      );
    }
    const number = readInteger(args, 2);
    const command = Array.from({ length: args.length - 3 }, (_, index) => args.bytes(index + 3));
    if (strictSeries !== undefined) {
      const write = { series: strictSeries, number: Number(number) };
      return laterBytes(runOnce(host, session, write, command, host.table.findFrom(args, 3)));
    }
    host.writeSeries.use(series!);
    const reply = series!.once(number, async () => {
      const answered = await host.runWithin(session, command);
      if (answered.length === 0) throw lostWhileWaiting();
      return answered;
    });
    return laterBytes(
      reply.catch((error: unknown) => {
        if (!(error instanceof RingletError)) throw error;
        return errorReply(
          error.code === "NOT_RUN" ? `NOT_RUN ${error.message}` : ringErrorText(error),
        );
      }),
    );
  },
);

/**
 * Runs a numbered command in a strict database. The number is stored in the Raft log, so every
 * member knows it.
 */
async function runOnce(
  host: CommandHost,
  session: ClientState,
  write: NumberedWrite,
  command: readonly Uint8Array[],
  row: CommandRow | undefined,
): Promise<Uint8Array> {
  const isInLog = row?.write === true && !row.facts.flags.includes("blocking");
  try {
    // For reads and blocking commands, the log records only that the command may have run.
    if (!isInLog && !(await (host.forwarding ?? host.strict)!.series!.claim(write, command))) {
      return errorReply(`UNKNOWN the command was sent before${UNKNOWN}`);
    }
  } catch (error) {
    if (error instanceof RingletError) return errorReply(error.message);
    throw error;
  }
  session.numbered = isInLog ? write : undefined;
  try {
    return await host.runWithin(session, command);
  } finally {
    session.numbered = undefined;
  }
}

/**
 * Creates the error for a blocked or paused command that was dropped when its client disconnected.
 */
const lostWhileWaiting = (): RingletError =>
  new RingletError(
    "NOT_RUN",
    "the connection was lost while the command was blocked or paused, so nothing was run: send it again as a new command",
  );
