/**
 * Finds the leading requests of an input chunk that can be proposed or read without dispatch. These
 * are complete commands on keys, sent as arrays of bulk strings or as simple inline commands. The
 * scanner examines only lengths and command names, and in a shard the slots of the keys. It leaves
 * all other requests to the dispatcher.
 */

import { SLOTS, slotAt } from "../../base/key-slot.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import { RESP } from "../../base/layouts/codec.ts";
import type { Client } from "../../engine/client.ts";
import { isCostly, readsWholeValue } from "../../engine/command-costs.ts";
import { fitsArity } from "../../engine/command-table.ts";
import { allowsKey, type FastRule } from "../../engine/permissions/fast-rules.ts";
import type { Command } from "../../store/command.ts";
import { countWords, inlineRequest } from "./inline-request.ts";
import type { PlainCommand } from "./plain-commands.ts";
import { RequestHead } from "./request-head.ts";

/** A command that can skip dispatch, as a node of a hash chain. */
interface Known extends Omit<PlainCommand, "name" | "subcommands"> {
  /** The name in lower case, without that of a parent command. */
  readonly name: Uint8Array;
  readonly text: string;
  readonly isCostly: boolean;
  readonly readsWholeValue: boolean;
  readonly hasOneKey: boolean;
  readonly arity: number;
  readonly subcommands: KnownByHash | undefined;
  readonly next: Known | undefined;
}

type KnownByHash = ReadonlyMap<number, Known>;

const [STAR, DOLLAR, CR, LF, ZERO] = [42, 36, 13, 10, 48];
const CR_LF = CR | (LF << 8);
/** The encoded size of an empty bulk string. */
const SHORTEST_ARGUMENT = 6;
const LOWER = 0x20;
/** The maximum number of digits in a length. */
const MAX_DIGITS = 9;
/** The index of the number of keys in EVAL and FCALL. */
const SCRIPT_KEY_COUNT = 2;
const BLOCK = [fromLatin1("block")];
const STORE = ["store", "storedist"].map(fromLatin1);

/**
 * Decides which blocking commands end a scan.
 * - "pipeline": those that may block.
 * - "stale": also XREAD without BLOCK, which returns the newest entries even after READONLY.
 * - "atomic": none, because commands do not block in a transaction or a proposal.
 */
export type ScanMode = "pipeline" | "stale" | "atomic";

export const scanModeOf = ({ reads }: Pick<Client, "reads">): ScanMode =>
  reads === "here" ? "stale" : "pipeline";

/** Selects the commands that a scan accepts in strict shards. */
export interface SlotFilter {
  /** The number of slots for which has() is certain to be true. */
  readonly count: number;
  /** The command is in `bytes` from `start` on. Its arguments after the keys may still be missing. */
  has(
    slot: number,
    command: Pick<Known, "text" | "writes">,
    bytes: Uint8Array,
    start: number,
  ): boolean;
}

export class RequestScanner {
  readonly #known: KnownByHash;
  /**
   * The results of the last scan: the offset after the accepted commands, their number, and whether
   * any of them writes, reads the clock or runs Lua.
   */
  end = 0;
  count = 0;
  writes = false;
  readsClock = false;
  runsLua = false;
  /** Like `writes`, but ignores commands such as SORT if they lack the option STORE. */
  changesData = false;
  /** Whether any of those commands may add data. */
  grows = false;
  /** Whether MULTI would certainly queue all of those commands. */
  areQueueable = false;
  /** Whether any of those commands is inline. */
  hasInline = false;
  /** The command at `end` and the offset after it, if the scan stopped only because it may block. */
  blocking: Command | undefined;
  blockingEnd = 0;
  /** The number of costly commands in the last scan (see PipelineWindow), and their offsets. */
  costly = 0;
  readonly #costlyAt: number[] = [];
  /** The offset of the first write in the last scan. */
  #firstWriteAt = 0;
  /**
   * For each run of identical commands in the last scan: the command, and the count before the run.
   */
  readonly #runs: Known[] = [];
  readonly #before: number[] = [];
  #runCount = 0;
  /** The offset after the line of the last number parsed. */
  #at = 0;
  /**
   * The last input and its buffer, cached to avoid creating views. All socket chunks share one
   * buffer, and chunks of equal length share one view.
   */
  #bytes: Uint8Array | undefined;
  #offset = 0;
  #buffer: ArrayBufferLike = new ArrayBuffer(0);
  #view = new DataView(this.#buffer);
  /** The head of the last command, from any client. */
  readonly #head = new RequestHead<Known>();

  constructor(commands: Iterable<PlainCommand>) {
    this.#known = byHash(commands);
  }

  /**
   * Scans the requests from offset `from`. `maxBulkBytes` limits arguments, and must be at least
   * 99. With `client`, the scan stops at a command that its rules do not allow, or that it
   * needs dispatched. With `slots`, it stops at an inline command, and at a command whose keys are
   * not all in one of these slots.
   */
  scan(
    bytes: Uint8Array,
    from: number,
    maxBulkBytes: number,
    client?: Partial<Pick<Client, "fastRules" | "dispatchedCommands">>,
    slots?: SlotFilter,
    mode: ScanMode = "pipeline",
  ): void {
    if (bytes !== this.#bytes) {
      const { buffer } = bytes;
      if (buffer !== this.#buffer) this.#view = new DataView(buffer);
      this.#bytes = bytes;
      this.#buffer = buffer;
      this.#offset = bytes.byteOffset;
    }
    const { length } = bytes;
    const offset = this.#offset;
    const view = this.#view;
    let end = from;
    let count = 0;
    let anyWrites = false;
    let runs = 0;
    let costly = 0;
    this.readsClock = false;
    this.runsLua = false;
    this.changesData = false;
    this.grows = false;
    this.areQueueable = true;
    this.hasInline = false;
    this.blocking = undefined;
    this.#firstWriteAt = from;
    const head = this.#head;
    const rules = client?.fastRules;
    const ownsAll = slots?.count === SLOTS;
    let running: Known | undefined;
    commands: while (end < length) {
      let { command: known, argc } = head;
      let at = end + head.length;
      if (at === end || at > length || !head.isAt(view, offset + end)) {
        if (bytes[end] === STAR) {
          argc = this.#number(bytes, end, STAR);
          if (argc < 1 || argc > RESP.maxArguments) break;
          at = this.#endOfArgument(bytes, this.#at, maxBulkBytes);
          if (at < 0) break;
          known = find(this.#known, bytes, this.#at, at - 2 - this.#at);
          if (known !== undefined) head.keep(view, offset + end, at - end, argc, known);
        } else {
          const line = inlineRequest(bytes, end, maxBulkBytes);
          if (line === undefined) break;
          known = find(this.#known, bytes, end, line.nameLength);
          at = line.end;
          argc = 0;
        }
      }
      if (known?.subcommands !== undefined) known = this.#subcommand(known, bytes, at, argc);
      if (known === undefined) break;
      if (rules !== undefined && !this.#isAllowed(rules.byName.get(known.text), bytes, at, argc))
        break;
      if (slots !== undefined && !(ownsAll && known.hasOneKey && argc !== 0)) {
        const slot = this.#slotOf(known, bytes, at, argc);
        if (slot < 0 || !slots.has(slot, known, bytes, end)) break;
      }
      if (known !== running) {
        if (known.isEnabled?.() === false || client?.dispatchedCommands?.has(known.text)) break;
        running = known;
        if (known.readsClock) this.readsClock = true;
        if (known.runsLua) this.runsLua = true;
        if (known.grows) this.grows = true;
        this.#runs[runs] = known;
        this.#before[runs++] = count;
      }
      const argumentsAt = at;
      for (let index = 1; index < argc; index++) {
        const next =
          at + SHORTEST_ARGUMENT <= length ? at + shortArgumentBytes(view, offset + at) : at;
        if (next !== at && next <= length && view.getUint16(offset + next - 2, true) === CR_LF)
          at = next;
        else at = this.#endOfArgument(bytes, at, maxBulkBytes);
        if (at < 0) break commands;
      }
      if (known.blocks !== undefined && this.#endsScan(known, mode, bytes, argumentsAt, argc)) {
        if (fitsArity(known, argc)) this.blocking = known.facts;
        this.blockingEnd = at;
        break;
      }
      let words = argc;
      if (argc === 0) {
        this.hasInline = true;
        // Only a transaction needs the number of words.
        if (mode === "atomic") words = countWords(bytes.subarray(end, at));
      }
      if (!fitsArity(known, words)) this.areQueueable = false;
      if (known.isCostly) this.#costlyAt[costly++] = end;
      if (known.writes && !this.changesData) {
        if (!anyWrites) this.#firstWriteAt = end;
        anyWrites = true;
        this.changesData =
          known.needsStoreOption !== true || this.#mayHave(STORE, bytes, argumentsAt, argc);
      }
      end = at;
      count++;
    }
    this.end = end;
    this.count = count;
    this.costly = costly;
    this.writes = anyWrites;
    this.#runCount = runs;
  }

  /** Scans requests that an earlier scan has accepted, and that form one proposal. */
  rescan(requests: Uint8Array): void {
    this.scan(requests, 0, 10 ** MAX_DIGITS, undefined, undefined, "atomic");
  }

  /** Returns the subcommand whose name is the argument at `from`, if its arity is right. */
  #subcommand(
    { subcommands }: Known,
    bytes: Uint8Array,
    from: number,
    argc: number,
  ): Known | undefined {
    const end = argc < 2 ? -1 : this.#endOfArgument(bytes, from, bytes.length);
    const known = end < 0 ? undefined : find(subcommands!, bytes, this.#at, end - 2 - this.#at);
    return known !== undefined && fitsArity(known, argc) ? known : undefined;
  }

  /** Returns true if a blocking command whose arguments start at `from` ends the scan. */
  #endsScan(known: Known, mode: ScanMode, bytes: Uint8Array, from: number, argc: number): boolean {
    if (mode === "atomic") return false;
    if (known.blocks === "always" || (mode === "stale" && !known.writes)) return true;
    return this.#mayHave(BLOCK, bytes, from, argc);
  }

  /** Any argument that spells one of the options counts. `argc` is 0 for an inline command. */
  #mayHave(options: readonly Uint8Array[], bytes: Uint8Array, from: number, argc: number): boolean {
    for (let index = 1, at = from; index < argc; index++) {
      at = this.#endOfArgument(bytes, at, bytes.length);
      for (const option of options)
        if (isWord(option, bytes, this.#at, at - 2 - this.#at)) return true;
    }
    return argc === 0;
  }

  /** Checks the keys of a command whose arguments start at `from`. `argc` is 0 if it is inline. */
  #isAllowed(rule: FastRule | undefined, bytes: Uint8Array, from: number, argc: number): boolean {
    if (rule === undefined || argc === 0 || argc > rule.most) return false;
    for (let index = 1, at = from; index < argc && index <= rule.last; index++) {
      at = this.#endOfArgument(bytes, at, bytes.length);
      if (at < 0) return false;
      const isKey = (index - 1) % rule.step === 0;
      if (isKey && !allowsKey(rule, bytes, this.#at, at - 2 - this.#at)) return false;
    }
    return true;
  }

  /**
   * Returns the slot of a command whose arguments start at `from`. Returns -1 if it has no keys, keys
   * of several slots, or incomplete keys.
   */
  #slotOf({ keys }: Known, bytes: Uint8Array, from: number, argc: number): number {
    if (keys === undefined) return -1;
    const isScript = keys === "script";
    const step = isScript ? 1 : keys.step;
    let next = isScript ? SCRIPT_KEY_COUNT + 1 : keys.first;
    let last = isScript ? SCRIPT_KEY_COUNT : keys.last < 0 ? argc + keys.last : keys.last;
    let slot = -1;
    for (let index = 1, at = from; index <= last && index < argc; index++) {
      at = this.#endOfArgument(bytes, at, bytes.length);
      if (at < 0) return -1;
      if (isScript && index === SCRIPT_KEY_COUNT) last += countAt(bytes, this.#at, at - 2);
      if (index !== next) continue;
      const ofKey = slotAt(bytes, this.#at, at - 2);
      if (slot >= 0 && ofKey !== slot) return -1;
      slot = ofKey;
      next += step;
    }
    return last < argc ? slot : -1;
  }

  /** The name of the last command in the last scan. */
  get lastName(): string {
    let run = this.#runCount - 1;
    // The scan may have stopped in the first command of a run.
    if (run >= 0 && this.#before[run] === this.count) run--;
    return run < 0 ? "" : this.#runs[run]!.text;
  }

  /** Returns the command of each request in the last scan. */
  listCommands(): Pick<PlainCommand, "facts" | "writes" | "runsLua">[] {
    const commands: Known[] = [];
    for (let run = 0; run < this.#runCount; run++) {
      const end = run + 1 < this.#runCount ? this.#before[run + 1]! : this.count;
      while (commands.length < end) commands.push(this.#runs[run]!);
    }
    return commands;
  }

  /**
   * Returns the offset at which the last scan exceeds `most` costly commands. Reads before the first
   * write are divided only if they enter the log.
   */
  endOfCostly(most: number, logsReads: boolean): number {
    const end = this.#costlyAt[most]!;
    return logsReads ? end : Math.max(end, this.#firstWriteAt);
  }

  /**
   * Returns the first key of the costly command at `index` in the last scan, if the command reads
   * the whole value and is not inline.
   */
  wholeValueKey(bytes: Uint8Array, index: number): Uint8Array | undefined {
    if (this.#number(bytes, this.#costlyAt[index]!, STAR) < 2) return undefined;
    const at = this.#endOfArgument(bytes, this.#at, bytes.length);
    if (find(this.#known, bytes, this.#at, at - 2 - this.#at)?.readsWholeValue !== true)
      return undefined;
    const end = this.#endOfArgument(bytes, at, bytes.length);
    return bytes.subarray(this.#at, end - 2);
  }

  /** Adds the commands of the last scan to their call counters, or subtracts them. */
  tally(sign: 1 | -1 = 1): void {
    for (let run = this.#runCount - 1, end = this.count; run >= 0; run--) {
      const before = this.#before[run]!;
      this.#runs[run]!.calls.total += sign * (end - before);
      end = before;
    }
  }

  /**
   * Returns the offset of the next argument, or -1 if this argument is incomplete or invalid. Sets
   * #at to the start of the argument's data.
   */
  #endOfArgument(bytes: Uint8Array, from: number, maxBulkBytes: number): number {
    const length = this.#number(bytes, from, DOLLAR);
    if (length < 0 || length > maxBulkBytes) return -1;
    const end = this.#at + length + 2;
    return end <= bytes.length && bytes[end - 2] === CR && bytes[end - 1] === LF ? end : -1;
  }

  /**
   * Parses the number that follows `sign`, or returns -1. Sets #at to the start of the next line.
   */
  #number(bytes: Uint8Array, from: number, sign: number): number {
    if (bytes[from] !== sign) return -1;
    let value = 0;
    let at = from + 1;
    for (const most = at + MAX_DIGITS; at < most; at++) {
      const digit = bytes[at]! - ZERO;
      if (!(digit >= 0 && digit <= 9)) break;
      value = value * 10 + digit;
    }
    if (at === from + 1 || bytes[at] !== CR || bytes[at + 1] !== LF) return -1;
    // The kernel rejects leading zeros.
    if (bytes[from + 1] === ZERO && at !== from + 2) return -1;
    this.#at = at + 2;
    return value;
  }
}

function byHash(commands: Iterable<PlainCommand>): KnownByHash {
  const known = new Map<number, Known>();
  for (const command of commands) {
    const { name, writes, readsClock, runsLua, isEnabled, keys, calls, subcommands } = command;
    const bytes = fromLatin1(name.slice(name.indexOf("|") + 1));
    const hash = hashOf(bytes, 0, bytes.length);
    known.set(hash, {
      name: bytes,
      text: name,
      isCostly: isCostly(name),
      readsWholeValue: readsWholeValue(name),
      hasOneKey: typeof keys === "object" && keys.first === keys.last,
      grows: command.grows !== false,
      keys,
      writes,
      needsStoreOption: command.needsStoreOption,
      readsClock,
      runsLua,
      isEnabled,
      calls,
      facts: command.facts,
      arity: command.arity ?? RESP.maxArguments + 1,
      blocks: command.blocks,
      subcommands: subcommands && byHash(subcommands),
      next: known.get(hash),
    });
  }
  return known;
}

function find(
  among: KnownByHash,
  bytes: Uint8Array,
  start: number,
  length: number,
): Known | undefined {
  let known = among.get(hashOf(bytes, start, length));
  while (known !== undefined && !isWord(known.name, bytes, start, length)) known = known.next;
  return known;
}

/** Returns true if the `length` bytes at `start` spell `word` in any letter case. */
function isWord(word: Uint8Array, bytes: Uint8Array, start: number, length: number): boolean {
  if (word.length !== length) return false;
  let index = 0;
  while (index < length && (bytes[start + index]! | LOWER) === (word[index]! | LOWER)) index++;
  return index === length;
}

/** Returns the encoded size of an argument whose length has one or two digits, and otherwise 0. */
function shortArgumentBytes(view: DataView, at: number): number {
  const head = view.getInt32(at, true);
  const first = ((head >> 8) & 0xff) - ZERO;
  if ((head & 0xff) !== DOLLAR || first < 0 || first > 9) return 0;
  if (head >> 16 === CR_LF) return first + SHORTEST_ARGUMENT;
  const second = ((head >> 16) & 0xff) - ZERO;
  const isShort =
    first !== 0 && second >= 0 && second <= 9 && view.getUint16(at + 3, true) === CR_LF;
  return isShort ? first * 10 + second + SHORTEST_ARGUMENT + 1 : 0;
}

/** Parses a short decimal number. Returns 0 for any other text. */
function countAt(bytes: Uint8Array, start: number, end: number): number {
  if (end - start > MAX_DIGITS) return 0;
  let count = 0;
  for (let at = start; at < end; at++) {
    const digit = bytes[at]! - ZERO;
    if (digit < 0 || digit > 9) return 0;
    count = count * 10 + digit;
  }
  return count;
}

function hashOf(bytes: Uint8Array, start: number, length: number): number {
  let hash = length;
  for (let at = start; at < start + length; at++) hash = (hash * 31 + (bytes[at]! | LOWER)) | 0;
  return hash;
}
