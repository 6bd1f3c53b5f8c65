// Reads the digests and expiry times of keys from one server, in the cheapest way that it allows:
// MDIGEST, MDUMP, DUMP, or the ordinary commands of each type.

import { type RespValue, stringOf } from "../../codec/resp-value.ts";
import { EXPIRY_BYTES, OMITTED } from "../../commands/generic/mdump.ts";
import { type ContentDigest, decodeDigest } from "../../digest/key-digest.ts";
import { errorOf, itemsOf, numberOf } from "../../native-snapshot/commands/reply-values.ts";
import { digestOfBody } from "../../rdb/digest-value.ts";
import { openPayload } from "../../rdb/payload.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { exists, type KeyState, MISSING, TORN, unreadable } from "./key-state.ts";
import { canReadInParts, type PartOptions, PartReader, RefusedRead } from "./part-reader.ts";
import type { Request, Server } from "./server.ts";

export interface ReadOptions extends PartOptions {
  readonly needsTypes: boolean;
  /** Reads only the type, the expiry and the result of PartReader.readOutline(), in constant time. */
  readonly isOutline?: boolean;
}

/** A key whose state is not known yet. */
interface Wanted {
  readonly key: Uint8Array;
  /** The position of its state in the result. */
  readonly at: number;
}

/** The result so far. Each step fills in some keys, and returns the others. */
type States = KeyState[];

/** A larger value is read in parts, so that it neither blocks the server nor fills the memory. */
const MAX_DUMP_BYTES = 4 * 1024 * 1024;
/** The size of the values that one pipeline of DUMP commands asks for. */
const PIPELINE_BYTES = 8 * 1024 * 1024;
/** The assumed size of a value if the server refuses MEMORY USAGE. */
const UNKNOWN_BYTES = 64 * 1024;
/** The number of keys that are read in parts at the same time. */
const PARALLEL_KEYS = 32;
const [GONE, NO_EXPIRY] = [-2, -1];

/** All methods reject with CompareError. */
export class StateReader {
  readonly #server: Server;
  /** The commands that the server has refused, and that are not tried again. */
  readonly #refused = new Set<string>();
  /** True for strict shards, which refuse a command on the keys of several slots. */
  #needsOneSlot = false;

  constructor(server: Server) {
    this.#server = server;
    if (!server.isRinglet) this.#refused.add("MDIGEST").add("MDUMP");
  }

  async read(keys: readonly Uint8Array[], options: ReadOptions): Promise<KeyState[]> {
    const states: States = new Array(keys.length);
    const all = keys.map((key, at) => ({ key, at }));
    let left = all;
    const { horizon = 0, fieldTime } = options;
    if (!options.isOfReplica && !options.isOutline && options.streamAfter === undefined) {
      left = await this.#readDigests(left, states);
      left = await this.#readBatches(left, states, horizon);
      left = await this.#readDumps(left, states, horizon);
    }
    const hasOtherFields = ({ at }: Wanted) => {
      const time = states[at]?.fieldExpiry;
      return time && (fieldTime !== undefined || time <= horizon);
    };
    left = [...left, ...all.filter(hasOtherFields)];
    for (let from = 0; from < left.length; from += PARALLEL_KEYS) {
      const read = async ({ key, at }: Wanted) => {
        states[at] = await this.#readByType(key, options);
      };
      await Promise.all(left.slice(from, from + PARALLEL_KEYS).map(read));
    }
    if (options.needsTypes) await this.#addTypes(all, states);
    return states;
  }

  /** Resolves to states that have only the expiry, or to undefined for a key without a result. */
  async readExpiries(keys: readonly Uint8Array[]): Promise<(KeyState | undefined)[]> {
    return (await this.#readExpiries(keys)).map((expiry) =>
      typeof expiry === "string" || expiry === GONE
        ? undefined
        : { digest: 0n, expiry: Math.max(0, expiry) },
    );
  }

  /** Resolves to the item of each key, or to undefined if the server does not run the command. */
  async #itemsOf(command: string, wanted: readonly Wanted[]) {
    if (wanted.length === 0 || this.#refused.has(command)) return undefined;
    const keys = wanted.map(({ key }) => key);
    const isOneByOne = this.#needsOneSlot && command === "MDIGEST";
    const replies = await this.#server.pipeline(
      isOneByOne ? keys.map((key) => [command, key]) : [[command, ...keys]],
    );
    const items = isOneByOne ? replies.flatMap(itemsOf) : itemsOf(replies[0]);
    if (items.length === wanted.length) return items;
    const isCrossSlot = errorOf(replies[0])?.startsWith("CROSSSLOT");
    if (isCrossSlot && command === "MDIGEST") this.#needsOneSlot = true;
    else this.#refused.add(command);
    return undefined;
  }

  async #readDigests(wanted: Wanted[], states: States): Promise<Wanted[]> {
    // The second attempt asks for one key at a time, if the first one has shown that this is needed.
    const items =
      (await this.#itemsOf("MDIGEST", wanted)) ?? (await this.#itemsOf("MDIGEST", wanted));
    return wanted.filter(({ at }, index) => {
      const item = items?.[index];
      if (item?.type === "null") states[at] = MISSING;
      else if (item?.type === "bulk") {
        const found = decodeDigest(item.bytes);
        states[at] = stateOf(found, Number(found.expiry));
      }
      return states[at] === undefined;
    });
  }

  async #readBatches(wanted: Wanted[], states: States, horizon: number): Promise<Wanted[]> {
    for (let left = wanted; left.length > 0;) {
      const items = await this.#itemsOf("MDUMP", left);
      const omitted = left.filter(({ at }, index) => {
        const item = items?.[index];
        if (item?.type === "null") states[at] = MISSING;
        else if (item?.type === "bulk") {
          const { buffer, byteOffset } = item.bytes;
          const expiry = new DataView(buffer, byteOffset, EXPIRY_BYTES).getBigUint64(0, true);
          const content = this.#digestOf(item.bytes.subarray(EXPIRY_BYTES), horizon);
          if (content !== undefined) states[at] = stateOf(content, Number(expiry));
        }
        return item?.type === "integer" && numberOf(item) === OMITTED.replyIsFull;
      });
      left = omitted.length < left.length ? omitted : [];
    }
    return wanted.filter(({ at }) => states[at] === undefined);
  }

  async #readDumps(wanted: Wanted[], states: States, horizon: number): Promise<Wanted[]> {
    if (wanted.length === 0 || this.#refused.has("DUMP")) return wanted;
    const sizes = await this.#server.pipeline(wanted.map(({ key }) => ["MEMORY", "USAGE", key]));
    let [group, groupBytes] = [[] as Wanted[], 0];
    for (const [index, one] of wanted.entries()) {
      const size = sizes[index]!;
      const bytes = size.type === "error" ? UNKNOWN_BYTES : numberOf(size);
      if (bytes > MAX_DUMP_BYTES) continue;
      group.push(one);
      groupBytes += bytes;
      if (groupBytes < PIPELINE_BYTES) continue;
      await this.#dump(group, states, horizon);
      [group, groupBytes] = [[], 0];
    }
    await this.#dump(group, states, horizon);
    return wanted.filter(({ at }) => states[at] === undefined);
  }

  async #dump(wanted: readonly Wanted[], states: States, horizon: number): Promise<void> {
    const keys = wanted.map(({ key }) => key);
    const [payloads, expiries] = await Promise.all([
      this.#server.pipeline(keys.map((key) => ["DUMP", key])),
      this.#readExpiries(keys),
    ]);
    for (const [index, { at }] of wanted.entries()) {
      const [payload, expiry] = [payloads[index]!, expiries[index]!];
      if (payload.type === "null") states[at] = MISSING;
      else if (payload.type === "bulk") {
        const content = this.#digestOf(payload.bytes, horizon);
        if (content !== undefined) states[at] = withExpiry(content, expiry);
      } else if (/^ERR unknown command|^NOPERM .*'dump' command/.test(stringOf(payload))) {
        this.#refused.add("DUMP");
      }
    }
  }

  /** Resolves for each key to its expiry time, to GONE or NO_EXPIRY, or to a refusal. */
  async #readExpiries(keys: readonly Uint8Array[]): Promise<(number | string)[]> {
    const server = this.#server;
    if (!this.#refused.has("PEXPIRETIME")) {
      const times = await server.pipeline(keys.map((key): Request => ["PEXPIRETIME", key]));
      if (times.every(({ type }) => type === "integer")) return times.map(numberOf);
      // Redis before 7.0 has only PTTL. Other errors concern single keys.
      if (!times.some((time) => /^ERR|' command/.test(stringOf(time)))) {
        return times.map((time) => this.#numberOrRefusal("PEXPIRETIME", time));
      }
      this.#refused.add("PEXPIRETIME");
    }
    const readOne = async (key: Uint8Array) => {
      const left = this.#numberOrRefusal("PTTL", await server.ask("PTTL", key));
      return typeof left === "number" && left >= 0 ? server.now + left : left;
    };
    return await Promise.all(keys.map(readOne));
  }

  #numberOrRefusal(command: string, reply: RespValue): number | string {
    return reply.type === "integer"
      ? numberOf(reply)
      : this.#server.refusal(command, stringOf(reply));
  }

  /** Returns undefined for a type or an encoding that Ringlet does not have. */
  #digestOf(payload: Uint8Array, horizon = 0): ContentDigest | undefined {
    try {
      const opened = openPayload(payload);
      return opened && digestOfBody(opened.body, opened.version, horizon);
    } catch (error) {
      if (!(error instanceof RdbError)) throw error;
      return undefined;
    }
  }

  async #readByType(key: Uint8Array, options: ReadOptions): Promise<KeyState> {
    const server = this.#server;
    const reply = await server.ask("TYPE", key);
    const type = stringOf(reply);
    if (reply.type === "error") return unreadable(server.refusal("TYPE", type));
    if (type === "none") return MISSING;
    try {
      const content = await this.#readValue(key, type, options);
      if (content === undefined) return TORN;
      const [expiry] = await this.#readExpiries([key]);
      return withExpiry(content, expiry!);
    } catch (error) {
      if (!(error instanceof RefusedRead)) throw error;
      return unreadable(error.message, shownType(type));
    }
  }

  #readValue(key: Uint8Array, type: string, options: ReadOptions) {
    const reader = new PartReader(this.#server, key, options);
    if (options.isOutline) return reader.readOutline(type);
    return canReadInParts(type) ? reader.read(type) : this.#readModuleValue(key, type);
  }

  /** Resolves to undefined if the key is gone. Rejects with RefusedRead. */
  async #readModuleValue(key: Uint8Array, type: string): Promise<ContentDigest | undefined> {
    const server = this.#server;
    const payload = await server.ask("DUMP", key);
    if (payload.type === "error") throw new RefusedRead(server.refusal("DUMP", payload.text));
    if (payload.type !== "bulk") return undefined;
    const content = this.#digestOf(payload.bytes);
    if (content !== undefined) return content;
    throw new RefusedRead(
      `Ringlet cannot read values of the type ${shownType(type)} from ${server.at}`,
    );
  }

  async #addTypes(all: readonly Wanted[], states: States): Promise<void> {
    const wanted = all.filter(({ at }) => exists(states[at]!));
    const types = await this.#server.pipeline(wanted.map(({ key }) => ["TYPE", key]));
    for (const [index, { at }] of wanted.entries()) {
      const reply = types[index]!;
      if (reply.type === "error") continue;
      const type = shownType(stringOf(reply));
      states[at] = type === "none" ? TORN : { ...states[at]!, type };
    }
  }
}

/** Only a hash whose fields have all expired has no elements. */
const stateOf = ({ digest, fieldExpiry }: ContentDigest, expiry: number): KeyState =>
  digest === 0n ? MISSING : { digest, expiry, fieldExpiry };

function withExpiry(content: ContentDigest, expiry: number | string): KeyState {
  if (typeof expiry === "string") return unreadable(expiry);
  return expiry === GONE ? TORN : stateOf(content, expiry === NO_EXPIRY ? 0 : expiry);
}

const shownType = (type: string): string => type.replace(/[^!-~]/g, "?");
