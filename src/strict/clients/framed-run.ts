/**
 * A part of a client's pipeline that enters the log as plain commands, although it has transactions
 * or SELECT, or ends with a blocking command. A proposal is atomic and names its databases, so MULTI,
 * EXEC and SELECT are left out, and their replies are added afterwards. A blocking command in a
 * proposal replies with null if it finds no data. A transaction after WATCH enters the log together
 * with the versions of the watched keys.
 */

import type { Copies } from "../../base/copies.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { concat } from "../../codec/concat.ts";
import type { RespWriter } from "../../codec/resp-writer.ts";
import { isNull, repliesEnd } from "../../engine/encoded-replies.ts";
import { writeQueued } from "../../engine/kernel-driver.ts";
import type { WatchedKey } from "../../engine/transaction.ts";
import { replyTooLong } from "../../store/reply.ts";
import type { Segment } from "../log/entry.ts";
import type { TransactionEncoder } from "../log/transaction.ts";
import { EXEC, encodeSelect, MULTI } from "./framing-requests.ts";

const OK = fromLatin1("+OK\r\n");

/** Commands that are answered together or not at all. */
export interface Unit {
  readonly kind: "plain" | "transaction" | "blocking" | "select";
  /** The number of commands on keys. */
  readonly commands: number;
  /** The database that is selected after the unit. */
  readonly database: number;
  /** The offsets of the commands in the client's input, without MULTI and EXEC. Equal for SELECT. */
  readonly start: number;
  readonly end: number;
  /** The offset after the whole unit. */
  readonly inputEnd: number;
  /** Set for a transaction with SELECT: its contents, as units of the kinds "plain" and "select". */
  readonly parts?: readonly Unit[] | undefined;
  /** Set for a transaction after WATCH, which is the only unit of its run. */
  readonly watched?: readonly WatchedKey[] | undefined;
}

/** Returns the number of SELECT commands in a unit. */
export const selectsIn = ({ kind, parts }: Unit): number =>
  parts?.filter((part) => part.kind === "select").length ?? Number(kind === "select");

/** Returns the number of a unit's commands, including SELECT, but without MULTI and EXEC. */
export const requestsIn = (unit: Unit): number => unit.commands + selectsIn(unit);

/** Returns the size of a unit in the body. */
const lengthOf = ({ start, end, parts }: Unit): number =>
  parts?.reduce((sum, part) => sum + lengthOf(part), 0) ?? end - start;

export class FramedRun {
  readonly units: readonly Unit[];
  /** A copy of the commands on keys of all units, and their number. */
  readonly body: Uint8Array;
  readonly commands: number;
  /** The parts of the body that run in one database each. */
  readonly segments: readonly Segment[];

  constructor(input: Uint8Array, units: readonly Unit[], copies: Copies) {
    const from = units[0]!.start;
    const copy = copies.of(input.subarray(from, units.at(-1)!.end));
    const segments: { database: number; end: number }[] = [];
    let length = 0;
    let commands = 0;
    for (const unit of units) {
      for (const { database, start, end } of unit.parts ?? [unit]) {
        if (start === end) continue;
        // Close the gaps that MULTI, EXEC and SELECT leave.
        if (start - from !== length) copy.copyWithin(length, start - from, end - from);
        length += end - start;
        const last = segments.at(-1);
        if (last?.database === database) last.end = length;
        else segments.push({ database, end: length });
      }
      commands += unit.commands;
    }
    this.units = units;
    this.body = length === copy.length ? copy : copy.subarray(0, length);
    this.commands = commands;
    this.segments = segments;
  }

  /** The offset after the run in the client's input. */
  get inputEnd(): number {
    return this.units.at(-1)!.inputEnd;
  }

  /** Returns the database of the command at an offset in the body. */
  databaseAt(offset: number): number {
    return this.segments.find(({ end }) => offset < end)!.database;
  }

  /**
   * Returns the database that the first `count` units select, if they have a SELECT. A transaction
   * that has failed selects nothing.
   */
  selectedBy(count: number, hasFailed: boolean): number | undefined {
    for (let index = count - 1; index >= 0; index--) {
      const { kind, parts, database } = this.units[index]!;
      if (kind === "select" || (parts !== undefined && !hasFailed)) return database;
    }
    return undefined;
  }

  get watched(): Unit["watched"] {
    return this.units[0]!.watched;
  }

  /** Encodes a transaction after WATCH for the log. */
  encodeWatched(database: number, encoder: TransactionEncoder): Uint8Array {
    const { body, watched } = this;
    const commands = [];
    for (let at = 0; at < body.length;) {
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

  /**
   * Returns the units within the first `bytes` of the body, which hold `commands` commands. Plain
   * commands are divided there. A first transaction is included even if it is longer.
   */
  unitsWithin(bytes: number, commands: number): readonly Unit[] {
    const units: Unit[] = [];
    let [leftBytes, leftCommands] = [bytes, commands];
    for (const unit of this.units) {
      if (lengthOf(unit) > leftBytes) {
        const end = unit.start + leftBytes;
        if (unit.kind === "plain" && leftCommands !== 0)
          units.push({ ...unit, commands: leftCommands, end, inputEnd: end });
        else if (leftBytes === bytes) units.push(unit);
        break;
      }
      units.push(unit);
      leftBytes -= lengthOf(unit);
      leftCommands -= unit.commands;
    }
    return units;
  }

  /**
   * Writes the client's replies from those of the body. Returns the number of answered units, which
   * excludes those with missing replies, and a blocking command that has found no data.
   */
  answer(replies: Uint8Array, to: RespWriter, limitBytes: number): number {
    let at = 0;
    let answered = 0;
    for (const unit of this.units) {
      const { kind, commands, parts } = unit;
      const end = repliesEnd(replies, at, commands);
      if (end < 0) break;
      let own = kind === "select" ? OK : replies.subarray(at, end);
      if (kind === "blocking" && isNull(own)) break;
      if (parts !== undefined) own = withSelects(parts, own);
      if (kind === "transaction") {
        writeQueued(to, requestsIn(unit));
        to.array(requestsIn(unit));
      }
      if (kind === "transaction" && own.length > limitBytes) writeLimited(own, to, limitBytes);
      else to.raw(own);
      at = end;
      answered++;
    }
    return answered;
  }

  /**
   * Writes an error for each EXEC, and for each command on keys outside a transaction. SELECT needs
   * no log, and succeeds, so that the client's later commands use the right database.
   */
  fail(errors: (count: number) => Uint8Array, to: RespWriter): void {
    for (const unit of this.units) {
      if (unit.kind === "transaction") failTransaction(requestsIn(unit), errors(1), to);
      else to.raw(unit.kind === "select" ? OK : errors(unit.commands));
    }
  }

  /** Returns the part of the body from the unit at `index` on. */
  bodyFrom(index: number): Uint8Array {
    const before = this.units.slice(0, index);
    return this.body.subarray(before.reduce((sum, unit) => sum + lengthOf(unit), 0));
  }

  /** Returns the client's requests from the unit at `index` on. */
  requestsFrom(index: number): Uint8Array {
    let rest = this.bodyFrom(index);
    const requestsOf = ({ kind, database, start, end }: Unit): Uint8Array => {
      const own = rest.subarray(0, end - start);
      rest = rest.subarray(own.length);
      return kind === "select" ? encodeSelect(database) : own;
    };
    const requests = this.units.slice(index).flatMap((unit) => {
      const own = (unit.parts ?? [unit]).map(requestsOf);
      return unit.kind === "transaction" ? [MULTI[0], ...own, EXEC[0]] : own;
    });
    return concat(requests);
  }
}

/** Returns the replies of a transaction together with those of its SELECT commands. */
function withSelects(parts: readonly Unit[], replies: Uint8Array): Uint8Array {
  let at = 0;
  const all = parts.map(({ kind, commands }) => {
    const start = at;
    at = repliesEnd(replies, start, commands);
    return kind === "select" ? OK : replies.subarray(start, at);
  });
  return concat(all);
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
  for (let at = 0, leftBytes = limitBytes; at < replies.length;) {
    const end = repliesEnd(replies, at, 1);
    if (end - at > leftBytes) to.error(replyTooLong({ limitBytes }));
    else {
      to.raw(replies.subarray(at, end));
      leftBytes -= end - at;
    }
    at = end;
  }
}
