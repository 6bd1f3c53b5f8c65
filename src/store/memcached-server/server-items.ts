/**
 * The items of a memcached server behind a member of a ring: operations on one item as its meta
 * commands do them (memcached, doc/protocol.txt), what they have changed, and how a copy of an item
 * is put there. Requests for one key go over one connection, so that they take effect in their
 * order.
 */
import { RingletError } from "../../base/errors.ts";
import { latin1 } from "../../base/latin1.ts";
import { concat } from "../../codec/concat.ts";
import type { MemcachedReply, MemcachedRequest } from "../../codec/memcached-message.ts";
import type { Backend } from "../backend/backend.ts";
import { collect } from "../backend/collect.ts";
import type { BackendConnection } from "../backend/connection.ts";
import { BackendError } from "../backend/failure.ts";
import { expiryOfExptime, type Item, type ItemOperation, type ItemOutcome } from "../items.ts";

/** What is the same on every server that holds an item. */
export interface ItemCopy {
  readonly flags: number;
  /** In ms since the epoch; 0: never. */
  readonly expiry: number;
  readonly value: Uint8Array;
}

/** An item, with the number that its server gave to its last write. */
export interface HeldItem extends ItemCopy {
  readonly serverCas: bigint;
  readonly idleSeconds: number;
}

/** What an operation has changed, for the other replicas. */
export type ItemEffect =
  | { readonly do: "put"; readonly copy: ItemCopy }
  | { readonly do: "touch"; readonly expiry: number }
  | { readonly do: "remove" };

export interface ItemRun {
  readonly outcome: ItemOutcome;
  /** What the server says where that is no outcome, though something has changed. */
  readonly failure?: RingletError | undefined;
  readonly effect?: ItemEffect | undefined;
}

/** Of the numbers that clients see as cas, the lower part is the server's. */
const CAS_BITS = 48n;
const CAS_MASK = (1n << CAS_BITS) - 1n;
/** No item has it. */
const NO_CAS = 0xffff_ffff_ffff_ffffn;
/** What a server says when it began may differ by so many seconds each time. */
const SAME_START_SECONDS = 2;
const MODES = { set: "S", add: "E", append: "A", prepend: "P", replace: "R" } as const;
const MAX_KEY_BYTES = 250;
/**
 * How long a server may lack what it had no memory for, in ms: what is read until then is looked
 * for elsewhere.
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
  /** When it had no memory for something last, in ms since the epoch. */
  #refusedAt = Number.NEGATIVE_INFINITY;

  /** `member`: number of this node; `now`: in ms since the epoch. */
  constructor(backend: Backend, member: number, now: () => number) {
    this.#backend = backend;
    this.#member = member;
    this.#now = now;
  }

  /** Looks at the server over a connection that was just opened. Rejects with BackendError. */
  async greet(connection: BackendConnection): Promise<void> {
    const { codec } = this.#backend;
    // The lines of "stats" are not counted: they are what comes up to the answer to "version".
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

  /** Whether the server has had no memory for something lately, which others may hold. */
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
   * Runs an operation of a client. Rejects with BackendError, and SERVER_ITEMS for an error of the
   * server.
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
   * Puts a copy in the place of what is there; false: something else is there than what has
   * `serverCas` (0n: than nothing). Rejects as run().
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

  /** Removes what is there; with `serverCas` only the item that has it. */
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

  /** The outcome for a client of what is there. */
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
      // What was there must not be taken for what a client wanted to set.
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
    // The number is there with spaces behind it where it has become shorter.
    const item = { ...NO_ITEM, ...outcome.item, value: reply!.value };
    return { outcome: { status: "done", item }, effect };
  }

  /** `held`: what is there now. */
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
   * Tells the numbers of this run of this server from those of others: member, and when it began.
   */
  get #tag(): bigint {
    return BigInt(((this.#member & 0xff) << 8) | (this.#startedAt & 0xff));
  }

  /** What makes an operation depend on a number that a client was told. */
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

  /** The connection of a key, when it takes requests. Rejects with BackendError. */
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

/** Value, flags, number, seconds left, and since it was used. */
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

/** A key as meta commands take it: in base64 where its bytes cannot stand in a line. */
function nameOf(key: Uint8Array): { readonly key: Uint8Array; readonly tokens: string[] } {
  const isText = key.length <= MAX_KEY_BYTES && key.every((byte) => byte > 0x20 && byte !== 0x7f);
  if (isText) return { key, tokens: [] };
  return { key: new TextEncoder().encode(btoa(latin1(key))), tokens: ["b"] };
}

/** The code of a reply of a meta command. Throws SERVER_ITEMS for an error. */
function codeOf(reply: MemcachedReply): keyof typeof STATUSES {
  if (reply.type === "meta") return reply.code;
  if (reply.type === "meta-value") return "HD";
  throw serverError(reply);
}

function tokenOf(reply: MemcachedReply, letter: string): string | undefined {
  if (reply.type !== "meta" && reply.type !== "meta-value") return undefined;
  return reply.tokens.find((token) => token[0] === letter)?.slice(1);
}

/** Why a server has no room for a value. */
function refusalIn(reply: MemcachedReply): "too large" | "no memory" | undefined {
  if (reply.type !== "error") return undefined;
  if (/too large/.test(reply.text)) return "too large";
  return /out of memory/.test(reply.text) ? "no memory" : undefined;
}

function serverError(reply: MemcachedReply): RingletError {
  const said = reply.type === "error" ? `${reply.kind} ${reply.text}` : reply.type;
  return new RingletError("SERVER_ITEMS", `the backend replied: ${said}`);
}
