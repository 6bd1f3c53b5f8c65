/**
 * Accesses the items in a ring member's memcached backend through the meta commands (see
 * memcached's doc/protocol.txt). Runs client operations, reports their effects for replication, and
 * stores copies from other replicas. All requests for a key use the same connection, so that they
 * take effect in order.
 */
import { RingletError } from "../../base/errors.ts";
import { latin1 } from "../../base/latin1.ts";
import { concat } from "../../codec/concat.ts";
import type { MemcachedReply, MemcachedRequest } from "../../codec/memcached-message.ts";
import {
  expiryOfExptime,
  type Item,
  type ItemOperation,
  type ItemOutcome,
} from "../../store/items.ts";
import type { Backend } from "../backend.ts";
import { collect } from "../collect.ts";
import type { BackendConnection } from "../connection.ts";
import { BackendError } from "../failure.ts";

/** The parts of an item that are the same on every replica. */
export interface ItemCopy {
  readonly flags: number;
  /** Expiry time in ms since the epoch, or 0 if the item never expires. */
  readonly expiry: number;
  readonly value: Uint8Array;
}

/** An item as read from a backend, with the CAS value that the backend gave its last write. */
export interface HeldItem extends ItemCopy {
  readonly serverCas: bigint;
  readonly idleSeconds: number;
}

/** The change that an operation made, to be applied on the other replicas. */
export type ItemEffect =
  | { readonly do: "put"; readonly copy: ItemCopy }
  | { readonly do: "touch"; readonly expiry: number }
  | { readonly do: "remove" };

export interface ItemRun {
  readonly outcome: ItemOutcome;
  /** A backend error that is not a normal outcome. The item may have changed nevertheless. */
  readonly failure?: RingletError | undefined;
  readonly effect?: ItemEffect | undefined;
}

/** Number of low bits in a client's CAS value that come from the backend's CAS value. */
const CAS_BITS = 48n;
const CAS_MASK = (1n << CAS_BITS) - 1n;
/** A CAS value that matches no item. */
const NO_CAS = 0xffff_ffff_ffff_ffffn;
/** Number of seconds by which a backend's computed start time may vary without a restart. */
const SAME_START_SECONDS = 2;
const MODES = { set: "S", add: "E", append: "A", prepend: "P", replace: "R" } as const;
const MAX_KEY_BYTES = 250;
/**
 * Time in ms after an out-of-memory error during which the backend may lack items. During this
 * time, reads that miss also check the other replicas.
 */
const REFUSED_MS = 60_000;

type Meta = "mg" | "md" | "ma";
type StoreOperation = Extract<ItemOperation, { do: "store" }>;
type CountOperation = Extract<ItemOperation, { do: "count" }>;

export class ServerItems {
  readonly #backend: Backend;
  readonly #now: () => number;
  readonly #member: number;
  #startedAt = 0;
  /** Time of the backend's last out-of-memory error, in ms since the epoch. */
  #refusedAt = Number.NEGATIVE_INFINITY;

  /** `member` is this node's member number. `now` returns the time in ms since the epoch. */
  constructor(backend: Backend, member: number, now: () => number) {
    this.#backend = backend;
    this.#member = member;
    this.#now = now;
  }

  /** Checks the backend over a newly opened connection. Rejects with BackendError. */
  async greet(connection: BackendConnection): Promise<void> {
    const { codec } = this.#backend;
    // "stats" returns an unknown number of lines, so the reply to "version" marks the end.
    const questions = [
      { command: "mn" },
      { command: "stats", tokens: [] },
      { command: "version" },
    ] as const;
    const bytes = concat(questions.map((question) => codec.writeMemcachedRequest(question)));
    const came = await collect(connection, questions.length, bytes, () => undefined, { marks: 1 });
    const [mn, stats] = codec.parseMemcachedReplies(came).replies;
    if (mn?.type === "error" || stats?.type !== "stats") {
      throw new BackendError(
        "BACKEND_REFUSED",
        "it has no meta commands, and a ring needs memcached 1.6 or later",
      );
    }
    const counter = (name: string) => Number(stats.stats.find(([own]) => own === name)?.[1]);
    const startedAt = counter("time") - counter("uptime");
    if (Math.abs(startedAt - this.#startedAt) > SAME_START_SECONDS) this.#startedAt = startedAt;
  }

  /**
   * True if the backend recently ran out of memory, so it may lack items that other replicas hold.
   */
  get mayLack(): boolean {
    return this.#now() - this.#refusedAt < REFUSED_MS;
  }

  get isUp(): boolean {
    return this.#backend.isUp;
  }

  async read(key: Uint8Array): Promise<HeldItem | undefined> {
    const [reply] = await this.#ask(key, [this.#meta("mg", key, READ)]);
    return this.#heldIn(reply!);
  }

  /**
   * Runs a client's operation. Rejects with BackendError, or with SERVER_ITEMS if the backend
   * replies with an error.
   */
  async run(key: Uint8Array, operation: ItemOperation): Promise<ItemRun> {
    switch (operation.do) {
      case "read":
        return { outcome: this.outcomeOf(await this.read(key)) };
      case "touch": {
        const expiry = expiryOfExptime(operation.exptime, this.#now());
        const touch = [...READ, `T${this.#seconds(expiry)}`];
        const [reply] = await this.#ask(key, [this.#meta("mg", key, touch)]);
        const held = this.#heldIn(reply!);
        if (held === undefined) return { outcome: { status: "missing" } };
        return { outcome: this.outcomeOf({ ...held, expiry }), effect: { do: "touch", expiry } };
      }
      case "store":
        return this.#store(key, operation);
      case "count":
        return this.#count(key, operation);
      case "delete": {
        const cas = this.#casToken(operation.cas);
        const [reply] = await this.#ask(key, [this.#meta("md", key, cas)]);
        const status = STATUSES[codeOf(reply!)];
        if (status === "done") return { outcome: { status }, effect: { do: "remove" } };
        return { outcome: { status } };
      }
    }
  }

  /**
   * Stores a copy of an item. If `serverCas` is given, the current item must have that CAS value,
   * or be absent if it is 0n. Resolves to false if the condition fails. Rejects like run().
   */
  async put(key: Uint8Array, copy: ItemCopy, serverCas?: bigint): Promise<boolean> {
    const { flags, expiry, value } = copy;
    const tokens = [`F${flags}`, `T${this.#seconds(expiry)}`];
    if (serverCas === 0n) tokens.push("ME");
    else if (serverCas !== undefined) tokens.push(`C${serverCas}`);
    const [reply] = await this.#ask(key, [this.#storing(key, value, tokens)]);
    return codeOf(reply!) === "HD";
  }

  async touch(key: Uint8Array, expiry: number): Promise<void> {
    const [reply] = await this.#ask(key, [
      this.#meta("mg", key, [`T${this.#seconds(expiry)}`, "t"]),
    ]);
    codeOf(reply!);
  }

  /** Removes an item. If `serverCas` is given, removes it only if it has that CAS value. */
  async remove(key: Uint8Array, serverCas?: bigint): Promise<void> {
    const tokens = serverCas === undefined ? [] : [`C${serverCas}`];
    const [reply] = await this.#ask(key, [this.#meta("md", key, tokens)]);
    codeOf(reply!);
  }

  async flush(): Promise<void> {
    const connection = await this.#connect(NOTHING);
    const [reply] = await this.#askOver(connection, [
      { command: "flush_all", delay: 0, noreply: false },
    ]);
    if (reply?.type !== "status") throw serverError(reply!);
  }

  /** Converts the result of a read to the outcome that a client receives. */
  outcomeOf(held: HeldItem | undefined): ItemOutcome {
    return held === undefined ? { status: "missing" } : { status: "done", item: this.#item(held) };
  }

  async #store(key: Uint8Array, operation: StoreOperation): Promise<ItemRun> {
    const { mode, flags, value, cas, vivify } = operation;
    const expiry = expiryOfExptime(operation.exptime, this.#now());
    const tokens = [`F${flags}`, `T${this.#seconds(expiry)}`, `M${MODES[mode]}`, "c"];
    tokens.push(...this.#casToken(cas));
    if (vivify !== undefined)
      tokens.push(`N${this.#seconds(expiryOfExptime(vivify, this.#now()))}`);
    const requests: MemcachedRequest[] = [this.#storing(key, value, tokens)];
    const extends_ = mode === "append" || mode === "prepend";
    if (extends_) requests.push(this.#meta("mg", key, READ));
    const [reply, back] = await this.#ask(key, requests);
    const refusal = refusalIn(reply!);
    if (refusal !== undefined) {
      const outcome = { status: "tooLarge" } as const;
      const failure = refusal === "no memory" ? serverError(reply!) : undefined;
      if (mode !== "set") return { outcome, failure };
      // Remove the old item, so that it is not mistaken for the value that the client tried to set.
      await this.remove(key);
      return { outcome, failure, effect: { do: "remove" } };
    }
    const code = codeOf(reply!);
    if (code !== "HD") return { outcome: { status: STATUSES[code] } };
    if (extends_) return this.#changed(this.#heldIn(back!));
    const serverCas = BigInt(tokenOf(reply!, "c") ?? 0);
    return this.#changed({ flags, expiry, value, serverCas, idleSeconds: 0 });
  }

  async #count(key: Uint8Array, operation: CountOperation): Promise<ItemRun> {
    const { delta, down, cas, exptime, vivify } = operation;
    const seconds = (of: number) => this.#seconds(expiryOfExptime(of, this.#now()));
    const tokens = ["v", `D${delta}`, `M${down ? "D" : "I"}`, ...this.#casToken(cas)];
    if (exptime !== undefined) tokens.push(`T${seconds(exptime)}`);
    if (vivify !== undefined) tokens.push(`N${seconds(vivify.exptime)}`, `J${vivify.initial}`);
    const [reply, back] = await this.#ask(key, [
      this.#meta("ma", key, tokens),
      this.#meta("mg", key, READ),
    ]);
    if (reply!.type === "error" && /non-numeric/.test(reply!.text)) {
      return { outcome: { status: "notANumber" } };
    }
    if (reply!.type !== "meta-value") return { outcome: { status: STATUSES[codeOf(reply!)] } };
    const { outcome, effect } = this.#changed(this.#heldIn(back!));
    // Return the value from the reply. memcached pads a stored number with spaces when it shrinks.
    const item = { ...NO_ITEM, ...outcome.item, value: reply!.value };
    return { outcome: { status: "done", item }, effect };
  }

  /** Builds the result of a successful change. `held` is the item after the change. */
  #changed(held: HeldItem | undefined): ItemRun {
    if (held === undefined) {
      return { outcome: { status: "done", item: NO_ITEM }, effect: { do: "remove" } };
    }
    const { flags, expiry, value } = held;
    return {
      outcome: this.outcomeOf(held),
      effect: { do: "put", copy: { flags, expiry, value } },
    };
  }

  #item({ flags, expiry, value, serverCas, idleSeconds }: HeldItem): Item {
    const cas = (this.#tag << CAS_BITS) | (serverCas & CAS_MASK);
    return { flags, expiry, value, idleSeconds, cas };
  }

  /**
   * The high bits of client CAS values, derived from the member number and the backend's start
   * time. They distinguish CAS values from different backends and from different runs of a backend.
   */
  get #tag(): bigint {
    return BigInt(((this.#member & 0xff) << 8) | (this.#startedAt & 0xff));
  }

  /** Returns the meta flag that makes an operation conditional on a client's CAS value. */
  #casToken(cas: bigint | undefined): string[] {
    if (cas === undefined) return [];
    const isOfServer = cas >> CAS_BITS === this.#tag && (cas & CAS_MASK) !== 0n;
    return [`C${isOfServer ? cas & CAS_MASK : NO_CAS}`];
  }

  #seconds(expiry: number): number {
    if (expiry === 0) return 0;
    return expiry <= this.#now() ? -1 : Math.ceil(expiry / 1000);
  }

  #heldIn(reply: MemcachedReply): HeldItem | undefined {
    if (reply.type !== "meta-value") {
      codeOf(reply);
      return undefined;
    }
    const counter = (letter: string) => Number(tokenOf(reply, letter) ?? 0);
    const left = counter("t");
    return {
      flags: counter("f"),
      expiry: left < 0 ? 0 : this.#now() + left * 1000,
      value: reply.value,
      serverCas: BigInt(tokenOf(reply, "c") ?? 0),
      idleSeconds: counter("l"),
    };
  }

  #meta(command: Meta, key: Uint8Array, tokens: readonly string[]): MemcachedRequest {
    const named = nameOf(key);
    return { command, key: named.key, tokens: [...named.tokens, ...tokens] };
  }

  #storing(key: Uint8Array, value: Uint8Array, tokens: readonly string[]): MemcachedRequest {
    const named = nameOf(key);
    return { command: "ms", key: named.key, value, tokens: [...named.tokens, ...tokens] };
  }

  async #ask(key: Uint8Array, requests: readonly MemcachedRequest[]): Promise<MemcachedReply[]> {
    return this.#askOver(await this.#connect(key), requests);
  }

  async #askOver(
    connection: BackendConnection,
    requests: readonly MemcachedRequest[],
  ): Promise<MemcachedReply[]> {
    const { codec } = this.#backend;
    const bytes = concat(requests.map((request) => codec.writeMemcachedRequest(request)));
    const came = await collect(connection, requests.length, bytes, () => undefined);
    const { replies } = codec.parseMemcachedReplies(came);
    if (replies.some((reply) => refusalIn(reply) === "no memory")) this.#refusedAt = this.#now();
    return replies;
  }

  /** Returns the connection for a key once it can accept requests. Rejects with BackendError. */
  async #connect(key: Uint8Array): Promise<BackendConnection> {
    let sum = 0;
    for (const byte of key) sum = (sum * 31 + byte) >>> 0;
    for (;;) {
      const connection = this.#backend.shareFor(sum);
      if (connection === undefined) throw this.#backend.error;
      if (!connection.isFull) return connection;
      await new Promise<void>((resolve) => connection.whenRoom(resolve));
    }
  }
}

/**
 * Meta flags that request the value, flags, CAS value, remaining TTL and time since last access.
 */
const READ = ["v", "f", "c", "t", "l"];
const NOTHING = new Uint8Array(0);
const NO_ITEM: Item = { flags: 0, expiry: 0, value: NOTHING, idleSeconds: 0, cas: 0n };

const STATUSES = {
  HD: "done",
  EX: "exists",
  NF: "missing",
  EN: "missing",
  NS: "refused",
} as const satisfies Record<string, ItemOutcome["status"]>;

/** Encodes a key for a meta command, using base64 if it cannot appear in a command line. */
function nameOf(key: Uint8Array): { readonly key: Uint8Array; readonly tokens: string[] } {
  const isText = key.length <= MAX_KEY_BYTES && !/[\0\n ]/.test(latin1(key));
  if (isText) return { key, tokens: [] };
  return { key: new TextEncoder().encode(btoa(latin1(key))), tokens: ["b"] };
}

/** Returns the status code of a meta command's reply. Throws SERVER_ITEMS for an error reply. */
function codeOf(reply: MemcachedReply): keyof typeof STATUSES {
  if (reply.type === "meta") return reply.code;
  if (reply.type === "meta-value") return "HD";
  throw serverError(reply);
}

function tokenOf(reply: MemcachedReply, letter: string): string | undefined {
  if (reply.type !== "meta" && reply.type !== "meta-value") return undefined;
  return reply.tokens.find((token) => token[0] === letter)?.slice(1);
}

/** Returns the reason if a reply says that the backend had no space for a value. */
function refusalIn(reply: MemcachedReply): "too large" | "no memory" | undefined {
  if (reply.type !== "error") return undefined;
  if (/too large/.test(reply.text)) return "too large";
  return /out of memory/.test(reply.text) ? "no memory" : undefined;
}

function serverError(reply: MemcachedReply): RingletError {
  const said = reply.type === "error" ? `${reply.kind} ${reply.text}` : reply.type;
  return new RingletError("SERVER_ITEMS", `the backend replied: ${said}`);
}
