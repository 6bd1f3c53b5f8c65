/** Represents a client of any member at the member that runs its command. */
import type { Client, NumberedWrite, ReadsFrom } from "../../engine/client.ts";
import type { CommandRow, CommandTable } from "../../engine/command-table.ts";
import { contentOf, itemsOf } from "../../engine/encoded-replies.ts";
import type { Origin } from "../../engine/origin.ts";
import { WatchedKeys } from "../../engine/transaction.ts";
import { type Arguments, ListedArguments } from "../../store/arguments.ts";
import type { WaitRequest } from "../../store/waits/wait-request.ts";
import type { Caller } from "./calls.ts";

/** The client's own member has checked its permissions, so a stand-in has only those of scripts. */
export class StandIn implements Client {
  /** Negative, so that it differs from the IDs of this member's connections. */
  readonly id: number;
  readonly database: number;
  readonly protocol: 2 | 3;
  readonly noTouch: boolean;
  readonly reads: ReadsFrom;
  readonly scriptPermissions: string | undefined;
  readonly fastRules = undefined;
  readonly readableKeys = undefined;
  readonly isMoved = false;
  readonly isPlainAndStrict = true;
  readonly transaction = undefined;
  origin: Origin | undefined;
  strictSeries = undefined;
  numbered: NumberedWrite | undefined;
  onBlocked: ((request: WaitRequest) => void) | undefined;
  /** True if the command was not run because the slots changed. A script can imitate that reply. */
  isStale = false;
  #watched: WatchedKeys | undefined;

  constructor(id: number, caller: Caller) {
    this.id = id;
    this.database = caller.database;
    this.protocol = caller.protocol;
    this.noTouch = caller.noTouch;
    this.reads = caller.reads;
    this.scriptPermissions = caller.scriptPermissions;
    this.numbered = caller.numbered;
    this.origin = caller.origin;
  }

  onSlotsMoved(): void {
    this.isStale = true;
  }

  get watched(): WatchedKeys {
    this.#watched ??= new WatchedKeys();
    return this.#watched;
  }
}

/** Returns the arguments of the first request in `bytes`, which is an array of bulk strings. */
export const wordsOf = (bytes: Uint8Array): Uint8Array[] => itemsOf(bytes).map(contentOf);

/** Returns the row of a command or of its subcommand, or undefined if the command is unknown. */
export function rowOf(
  table: Pick<CommandTable, "get">,
  words: readonly Uint8Array[],
): CommandRow | undefined {
  const args = new ListedArguments(words);
  const row = table.get(args.word(0));
  return words.length > 1 ? (row?.subcommands?.get(args.word(1)) ?? row) : row;
}

/** Returns arguments for strict databases, which never need them in the kernel's memory. */
export function argumentsOf(words: Uint8Array[]): Arguments {
  const totalBytes = words.reduce((sum, { length }) => sum + length, 0);
  const more = { totalBytes, copy: () => words, views: () => words };
  return Object.assign(new ListedArguments(words), more) as unknown as Arguments;
}
