/**
 * A part of a client's pipeline that enters the log as plain commands, although it has transactions
 * or ends with a blocking command. A proposal is atomic, so MULTI and EXEC are left out, and their
 * replies are added afterwards. A blocking command in a proposal replies with null if it finds no data.
 * A transaction after WATCH enters the log together with the versions of the watched keys.
 */

import type { Copies } from "../../base/copies.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { concat } from "../../codec/concat.ts";
import type { RespWriter } from "../../codec/resp-writer.ts";
import { isNull, repliesEnd } from "../../engine/encoded-replies.ts";
import { writeQueued } from "../../engine/kernel-driver.ts";
import type { WatchedKey } from "../../engine/transaction.ts";
import { replyTooLong } from "../../store/reply.ts";
import type { TransactionEncoder } from "../log/transaction.ts";

export const MULTI = fromLatin1("*1\r\n$5\r\nmulti\r\n");
export const EXEC = fromLatin1("*1\r\n$4\r\nexec\r\n");

/** Commands that are answered together or not at all. */
export interface Unit {
  readonly kind: "plain" | "transaction" | "blocking";
  readonly commands: number;
  /** The offsets of the commands in the client's input, without MULTI and EXEC. */
  readonly start: number;
  readonly end: number;
  /** Set for a transaction after WATCH, which is the only unit of its run. */
  readonly watched?: readonly WatchedKey[];
}

export class FramedRun {
  readonly units: readonly Unit[];
  /** A copy of the commands of all units, and their number. */
  readonly body: Uint8Array;
  readonly commands: number;

  constructor(input: Uint8Array, units: readonly Unit[], copies: Copies) {
    const from = units[0]!.start;
    const copy = copies.of(input.subarray(from, units.at(-1)!.end));
    let length = 0;
    let commands = 0;
    for (const unit of units) {
      // Close the gaps that EXEC and MULTI leave.
      if (unit.start - from !== length) copy.copyWithin(length, unit.start - from, unit.end - from);
      length += unit.end - unit.start;
      commands += unit.commands;
    }
    this.units = units;
    this.body = length === copy.length ? copy : copy.subarray(0, length);
    this.commands = commands;
  }

  /** The offset after the run in the client's input. */
  get inputEnd(): number {
    const { kind, end } = this.units.at(-1)!;
    return kind === "transaction" ? end + EXEC.length : end;
  }

  get watched(): Unit["watched"] {
    return this.units[0]!.watched;
  }

  /** Encodes a transaction after WATCH for the log. */
  encodeWatched(database: number, encoder: TransactionEncoder): Uint8Array {
    const { body, watched } = this;
    const commands = [];
    for (let at = 0; at < body.length; ) {
      const end = repliesEnd(body, at, 1);
      commands.push({ database, request: body.subarray(at, end) });
      at = end;
    }
    return encoder.transaction({ watched: watched!, commands });
  }

  /** Writes the replies of a transaction after WATCH. `replies` is undefined if a key has changed. */
  answerWatched(replies: readonly Uint8Array[] | undefined, to: RespWriter): void {
    writeQueued(to, this.commands);
    if (replies === undefined) to.nullArray();
    else to.array(replies.length);
    for (const reply of replies ?? []) to.raw(reply);
  }

  /** Returns the units that end within the first `bytes` of the body, and at least one unit. */
  unitsWithin(bytes: number): readonly Unit[] {
    let left = bytes;
    return this.units.filter(({ start, end }, index) => {
      left -= end - start;
      return left >= 0 || index === 0;
    });
  }

  /**
   * Writes the client's replies from those of the body. Returns the number of answered units, which
   * excludes those with missing replies, and a blocking command that has found no data.
   */
  answer(replies: Uint8Array, to: RespWriter, limitBytes: number): number {
    let at = 0;
    let answered = 0;
    for (const { kind, commands } of this.units) {
      const end = repliesEnd(replies, at, commands);
      if (end < 0) break;
      const own = replies.subarray(at, end);
      if (kind === "blocking" && isNull(own)) break;
      if (kind === "transaction") {
        writeQueued(to, commands);
        to.array(commands);
      }
      if (kind === "transaction" && own.length > limitBytes) writeLimited(own, to, limitBytes);
      else to.raw(own);
      at = end;
      answered++;
    }
    return answered;
  }

  /** Writes an error for each EXEC, and for each command outside a transaction. */
  fail(errors: (count: number) => Uint8Array, to: RespWriter): void {
    for (const { kind, commands } of this.units) {
      if (kind === "transaction") failTransaction(commands, errors(1), to);
      else to.raw(errors(commands));
    }
  }

  /** Returns the part of the body from the unit at `index` on. */
  bodyFrom(index: number): Uint8Array {
    const before = this.units.slice(0, index);
    return this.body.subarray(before.reduce((sum, { start, end }) => sum + end - start, 0));
  }

  /** Returns the client's requests from the unit at `index` on. */
  requestsFrom(index: number): Uint8Array {
    let rest = this.bodyFrom(index);
    const parts = this.units.slice(index).flatMap(({ kind, start, end }) => {
      const own = rest.subarray(0, end - start);
      rest = rest.subarray(own.length);
      return kind === "transaction" ? [MULTI, own, EXEC] : [own];
    });
    return concat(parts);
  }
}

/** Writes the replies of a failed transaction. During a long script, Redis refuses each command. */
function failTransaction(commands: number, error: Uint8Array, to: RespWriter): void {
  const text = latin1(error.subarray(1, -2));
  if (text.startsWith("BUSY ")) {
    to.ok();
    for (let i = 0; i < commands; i++) to.raw(error);
    to.error(`EXECABORT Transaction discarded because of: ${text}`);
  } else {
    writeQueued(to, commands);
    to.raw(error);
  }
}

/** Writes the replies of a transaction. A reply that takes them over the limit becomes an error. */
function writeLimited(replies: Uint8Array, to: RespWriter, limitBytes: number): void {
  for (let at = 0, leftBytes = limitBytes; at < replies.length; ) {
    const end = repliesEnd(replies, at, 1);
    if (end - at > leftBytes) to.error(replyTooLong({ limitBytes }));
    else {
      to.raw(replies.subarray(at, end));
      leftBytes -= end - at;
    }
    at = end;
  }
}
