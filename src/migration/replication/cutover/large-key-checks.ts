// Verifies large keys that clients are writing, as far as possible before the pause of a cut-over.
//
// The elements of a hash, set, sorted set or stream are compared while clients write. The pause then
// compares only those that did not match, and those that a command has named since. Any other large
// key is compared whole in the pause. A trial run measures how long all of that will take.

import { fromLatin1, latin1 } from "../../../base/latin1.ts";
import { type RespValue, stringOf } from "../../../codec/resp-value.ts";
import { horizonOf } from "../../../digest/difference-rules.ts";
import type { Command } from "../../../native-snapshot/commands/read-commands.ts";
import { bytesOf, itemsOf, numberOf } from "../../../native-snapshot/commands/reply-values.ts";
import { performance } from "../../../runtime/node/real-time.ts";
import { mismatchOf, type Reading } from "../../compare/key-state.ts";
import { clocksOf, readBoth, type Sides } from "../../compare/read-both.ts";
import type { Request, Server } from "../../compare/server.ts";
import type { NamedKey } from "./outcome.ts";

/** "unknown" means that the whole value must be compared. */
export type ElementVerdict = "equal" | "unreplicated" | "unknown";

const MAX_PAGE_ELEMENTS = 2000;
const PAGE_BYTES = 1024 * 1024;
/** With more memory for the names of its open elements, a key is compared whole. */
const MAX_OPEN_BYTES = 64 * 1024 * 1024;
const NAME_BYTES = 50;
const SCANS: Readonly<Record<string, string>> = { hash: "HSCAN", set: "SSCAN", zset: "ZSCAN" };

const namesIn = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/));
/** The commands that change only the elements among their arguments. */
const NAMING = namesIn(`hsetnx hdel hincrby hincrbyfloat hsetex hgetex hgetdel hexpire hpexpire
  hexpireat hpexpireat hpersist sadd srem smove zadd zrem zincrby geoadd xdel xdelex xackdel`);
/** The commands that change only what the pause compares anyway: expiry, groups and the ends of a stream. */
const OUTLINE = namesIn(`expire pexpire expireat pexpireat persist xadd xtrim xsetid xgroup xclaim
  xautoclaim xack xnack xreadgroup xlen xrevrange xinfo xpending`);

/** A server has refused to read a page, or the key has another type now. */
class Unreadable extends Error {}

class Elements {
  /** The names that must be compared again. Undefined after a write that may have changed any. */
  open: Set<string> | undefined = new Set();
  type = "";
  /** For a stream: the entries up to this ID have been compared. */
  lastId = "0-0";
  /** For a hash: true if a field has had an expiry. The sides then may have different lengths. */
  hasExpiring = false;
  #bytes = 0;

  add(name: string): void {
    if (this.open === undefined || this.open.has(name)) return;
    this.open.add(name);
    this.#bytes += name.length + NAME_BYTES;
    if (this.#bytes > MAX_OPEN_BYTES) this.open = undefined;
  }

  take(): string[] {
    const names = [...(this.open ?? [])];
    this.open?.clear();
    this.#bytes = 0;
    return names;
  }
}

interface Checked extends NamedKey {
  readonly elements: Elements;
  /** The measured duration of the key's comparison in the pause. */
  costMs: number;
  /** True if the duration is that of a comparison of the whole value. */
  isWhole: boolean;
}

const idOf = (database: number, key: Uint8Array) => `${database} ${latin1(key)}`;

/** Methods with `sides` need the key's database selected, and reject with CompareError. */
export class LargeKeyChecks {
  readonly #keys = new Map<string, Checked>();

  /** The keys with their expected time in the pause, the slowest first. */
  get costs(): readonly (NamedKey & { readonly costMs: number })[] {
    return [...this.#keys.values()].sort((one, other) => other.costMs - one.costMs);
  }

  /** Notes a write. Without a command, any element may have changed. `name` is in lower case. */
  noteWrite(database: number, key: Uint8Array, name = "", command: Command = []): void {
    if (this.#keys.size === 0) return;
    const elements = this.#keys.get(idOf(database, key))?.elements;
    if (elements === undefined) return;
    const step = name === "hset" || name === "hmset" ? 2 : 1;
    if (step === 2 || NAMING.has(name)) {
      for (let at = 2; at < command.length; at += step) elements.add(latin1(command[at]!));
      // A trim with ACKED can also delete entries in the middle.
    } else if (!OUTLINE.has(name) || command.slice(2, 9).some(isAcked)) elements.open = undefined;
  }

  /** Notes that any key of a database may have changed, or without one, any key at all. */
  noteDatabase(database?: number): void {
    for (const checked of this.#keys.values()) {
      if (checked.database === (database ?? checked.database)) checked.elements.open = undefined;
    }
  }

  /** Returns true if the time that a key takes in the pause has been measured. */
  isMeasured(database: number, key: Uint8Array): boolean {
    const checked = this.#keys.get(idOf(database, key));
    return checked !== undefined && (checked.isWhole || checked.elements.open !== undefined);
  }

  /** Compares what can be compared before the pause, and measures the rest. */
  async prepare(sides: Sides, database: number, key: Uint8Array): Promise<void> {
    const isNew = !this.#keys.has(idOf(database, key));
    const checked = { database, key, elements: new Elements(), costMs: 0, isWhole: false };
    const { elements } = checked;
    this.#keys.set(idOf(database, key), checked);
    if (isNew) await new ElementComparison(sides, key, elements).compareAll();
    else elements.open = undefined;
    let startedAt = performance.now();
    // The first call also compares the many elements that were written during the scan.
    for (let trials = 2; trials > 0 && elements.open !== undefined; trials--) {
      startedAt = performance.now();
      await this.finish(sides, database, key, false);
    }
    if (elements.open === undefined) {
      startedAt = performance.now();
      checked.isWhole = true;
      await readBoth(sides, [key], { needsTypes: true });
    }
    checked.costMs = performance.now() - startedAt;
  }

  /** Compares the rest of a key. The result is valid only while the source is paused. */
  async finish(sides: Sides, database: number, key: Uint8Array, isPaused = true) {
    const elements = this.#keys.get(idOf(database, key))?.elements;
    if (elements?.open === undefined) return "unknown";
    return new ElementComparison(sides, key, elements).compareRest(isPaused);
  }
}

class ElementComparison {
  readonly #sides: Sides;
  readonly #key: Uint8Array;
  readonly #elements: Elements;
  /** The number of elements to ask for. It adapts to the size of the previous page. */
  #count = 16;

  constructor(sides: Sides, key: Uint8Array, elements: Elements) {
    this.#sides = sides;
    this.#key = key;
    this.#elements = elements;
  }

  async compareAll(): Promise<void> {
    const elements = this.#elements;
    await this.#unlessUnreadable(async () => {
      elements.type = stringOf(await this.#ask(0, "TYPE", this.#key));
      if (elements.type === "stream") return this.#compareEntries();
      if (SCANS[elements.type] === undefined) throw new Unreadable();
      await this.#scan(0);
      // Otherwise equal lengths show that the target has no further elements.
      if (elements.hasExpiring) await this.#scan(1);
    });
  }

  async compareRest(isPaused: boolean): Promise<ElementVerdict> {
    const elements = this.#elements;
    const [wasExpiring, names] = [elements.hasExpiring, elements.take()];
    const isStream = elements.type === "stream";
    await this.#unlessUnreadable(async () => {
      while (names.length > 0) {
        const page = names.splice(-this.#count);
        await (isStream ? this.#compareIds(page) : this.#compareNames(page));
      }
      if (isStream) await this.#compareEntries();
      if (elements.hasExpiring && !wasExpiring) await this.#scan(1);
    });
    if (elements.open === undefined || (isPaused && elements.open.size > 0)) return "unknown";
    const outline = isStream ? { streamAfter: elements.lastId } : { isOutline: true };
    const differs = async (isOfReplica: boolean) => {
      const options = { needsTypes: true, isOfReplica, ...outline };
      const [{ a, b }] = (await readBoth(this.#sides, [this.#key], options)) as [Reading];
      const hasLength = !elements.hasExpiring || a.digest === undefined || b.digest === undefined;
      return mismatchOf(a, hasLength ? b : { ...b, digest: a.digest }, 0) !== undefined;
    };
    if (!(await differs(false))) return "equal";
    return isStream && !(await differs(true)) ? "unreplicated" : "unknown";
  }

  async #unlessUnreadable(work: () => Promise<void>): Promise<void> {
    await work().catch((error: unknown) => {
      if (!(error instanceof Unreadable)) throw error;
      this.#elements.open = undefined;
    });
  }

  async #scan(side: number): Promise<void> {
    const elements = this.#elements;
    const step = elements.type === "set" ? 1 : 2;
    const command = SCANS[elements.type]!;
    let cursor = "0";
    do {
      const [next, page] = itemsOf(
        await this.#ask(side, command, this.#key, cursor, "COUNT", this.#count),
      );
      const names = itemsOf(page).filter((_, at) => at % step === 0);
      await this.#compareNames(names.map((name) => latin1(bytesOf(name))));
      cursor = stringOf(next);
    } while (cursor !== "0" && elements.open !== undefined);
  }

  async #compareNames(names: readonly string[]): Promise<void> {
    if (names.length === 0) return;
    const horizon = horizonOf(clocksOf(this.#sides));
    const words = names.map(fromLatin1);
    const [a, b] = await Promise.all([0, 1].map((side) => this.#read(side, words, horizon)));
    for (const [at, name] of names.entries()) if (a![at] !== b![at]) this.#elements.add(name);
    this.#adapt([...names, ...a!]);
  }

  /** Resolves to a text for each element, which is equal on both sides if the element is. */
  async #read(side: number, names: readonly Uint8Array[], horizon: number): Promise<string[]> {
    const key = this.#key;
    const { type } = this.#elements;
    if (type === "set")
      return itemsOf(await this.#ask(side, "SMISMEMBER", key, ...names)).map(textOf);
    if (type === "zset") {
      return itemsOf(await this.#ask(side, "ZMSCORE", key, ...names)).map((score) =>
        score.type === "bulk" ? String(Number(stringOf(score).replace("inf", "Infinity"))) : "",
      );
    }
    const server = await this.#serverOf(side);
    const [values, times] = await Promise.all([
      this.#ask(side, "HMGET", key, ...names),
      server.ask("HPEXPIRETIME", key, "FIELDS", names.length, ...names),
    ]);
    // A server without that command has no fields that expire.
    if (times.type === "error" && !/unknown command/i.test(times.text)) throw new Unreadable();
    const { fieldTime } = this.#sides[side]!;
    return itemsOf(values).map((value, at) => {
      const stored = numberOf(itemsOf(times)[at]);
      const expiry = stored > 0 ? (fieldTime?.(stored) ?? stored) : 0;
      if (expiry !== 0) this.#elements.hasExpiring = true;
      const isGone = value.type !== "bulk" || stored < -1 || (expiry !== 0 && expiry <= horizon);
      return isGone ? "" : `${expiry} ${textOf(value)}`;
    });
  }

  /** Compares the entries after `lastId`, up to the last one that the target has now. */
  async #compareEntries(): Promise<void> {
    const [key, elements] = [this.#key, this.#elements];
    const [last] = itemsOf(await this.#ask(1, "XREVRANGE", key, "+", "-", "COUNT", 1));
    const end = last && stringOf(itemsOf(last)[0]);
    while (end !== undefined && elements.lastId !== end && elements.open !== undefined) {
      const [from, count] = [`(${elements.lastId}`, this.#count];
      const a = entriesOf(await this.#ask(0, "XRANGE", key, from, end, "COUNT", count));
      const to = a.size < count ? end : [...a.keys()].at(-1)!;
      const b = entriesOf(await this.#ask(1, "XRANGE", key, from, to));
      for (const id of new Set([...a.keys(), ...b.keys()])) {
        if (a.get(id) !== b.get(id)) elements.add(id);
      }
      elements.lastId = to;
      this.#adapt([...a.values()]);
    }
  }

  async #compareIds(names: readonly string[]): Promise<void> {
    // The arguments of a command include its options and the name of a group.
    const ids = names.filter((name) => /^\d{1,19}(-\d{1,19})?$/.test(name));
    const [a, b] = await Promise.all(
      [0, 1].map((side) =>
        Promise.all(ids.map((id) => this.#ask(side, "XRANGE", this.#key, id, id).then(textOf))),
      ),
    );
    for (const [at, id] of ids.entries()) if (a![at] !== b![at]) this.#elements.add(id);
    this.#adapt(a!);
  }

  #adapt(texts: readonly string[]): void {
    const bytes = texts.reduce((sum, { length }) => sum + length, 1);
    const fitting = Math.floor((this.#count * PAGE_BYTES) / bytes);
    this.#count = Math.max(1, Math.min(fitting, 4 * this.#count, MAX_PAGE_ELEMENTS));
  }

  async #serverOf(side: number): Promise<Server> {
    if (!this.#sides[side]!.hasDatabase) throw new Unreadable();
    return (await this.#sides[side]!.serversOf([this.#key]))[0]!;
  }

  async #ask(side: number, ...request: Request): Promise<RespValue> {
    const reply = await (await this.#serverOf(side)).ask(...request);
    if (reply.type === "error") throw new Unreadable();
    return reply;
  }
}

const isAcked = (word: Uint8Array): boolean =>
  word.length === 5 && latin1(word).toLowerCase() === "acked";

const entriesOf = (page: RespValue): Map<string, string> =>
  new Map(itemsOf(page).map((entry) => [stringOf(itemsOf(entry)[0]), textOf(entry)]));

/** Returns a text that differs for different replies. */
function textOf(value: RespValue): string {
  if (value.type === "bulk") return `${value.bytes.length}:${latin1(value.bytes)}`;
  return value.type === "integer" ? `${numberOf(value)}` : `[${itemsOf(value).map(textOf).join()}]`;
}
