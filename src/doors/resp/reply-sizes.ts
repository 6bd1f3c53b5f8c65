// Foresees which requests have a large reply, so that the budget delays only those. It looks up the
// size of a value that a command returns whole, and remembers the last reply to any other read.

import { fnv1a } from "../../base/fnv1a.ts";
import { keywordOf, latin1 } from "../../base/latin1.ts";
import { joined } from "../../codec/concat.ts";
import { isCostly, readsWholeValue, valueBytes } from "../../engine/command-costs.ts";
import { leadingWords } from "../../engine/split-requests.ts";
import type { ClientState } from "../../server/client-state.ts";
import type { Dispatcher } from "../../server/dispatcher.ts";
import type { Arguments } from "../../store/arguments.ts";
import { runsScripts } from "../../store/command.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { ClientMemory } from "../client-memory.ts";
import { LARGE_REPLY_BYTES } from "../client-output.ts";
import { splitParts } from "./pending-input.ts";
import { RequestWalker } from "./request-walker.ts";

/** The text of a request, or in proxy mode a hash of it. */
export type RequestKey = string | number;

export interface Forecast {
  /** The size of the largest reply, or 0 if it is unknown. */
  readonly bytes: number;
  /** Set if the input is one request whose size the table does not show. See learn(). */
  readonly request: RequestKey | undefined;
  /** True if that request returns a value that only other servers may have, of an unknown size. */
  readonly isProbe: boolean;
}

/** The limits for the input that is examined while large replies wait. */
const MAX_REQUESTS = 16;
const MAX_INPUT_BYTES = 16 * 1024;
const MAX_WORDS = 32;
/** The limits for the remembered requests. */
const MAX_REMEMBERED = 1024;
const MAX_REQUEST_BYTES = 1024;
const MAX_RELAYED_BYTES = 256;
/**
 * A cluster member answers later, so many reads can start before the first reply counts. It examines
 * one in this many chunks even if nothing is unread, which notices a large value early enough.
 * A member that forwards reads examines every chunk. Replies from another member arrive in order, so
 * each unnoticed read of a large value would delay the small replies after it.
 * In a strict database, each connection awaits one reply at most. So no sample is needed while fewer
 * connections than this are waiting.
 */
const SAMPLE_STRIDE = 4;
/** Further equal probes wait for the reply to one of these. In a proxy, writes are probes too. */
const MAX_PROBES = { member: 1, proxy: 4 } as const;

export class ReplySizes {
  /** The number of connections that await a reply. The connections maintain it. */
  waitingClients = 0;
  readonly #node: Dispatcher;
  readonly #memory: ClientMemory;
  readonly #remembered = new Map<RequestKey, number>();
  /** The number of unanswered probes, by request. */
  readonly #probes = new Map<RequestKey, number>();
  /** The requests that arrived again while a probe for the same request was unanswered. */
  readonly #repeated = new Set<RequestKey>();
  #chunks = 0;
  /** Whether the ring's latest replica sets include one without this member. */
  #placement: { readonly sets: object; readonly forwards: boolean } | undefined;

  constructor(node: Dispatcher, memory: ClientMemory) {
    this.#node = node;
    this.#memory = memory;
  }

  /** Returns undefined if the input was not examined, or has only small replies. */
  forecast(
    session: ClientState,
    parts: readonly Uint8Array[],
    total: number,
  ): Forecast | undefined {
    const node = this.#node;
    if (this.#isCalm() && !this.#samples(session)) return undefined;
    if (!session.authenticated || node.backend !== undefined) return undefined;
    const input = joined(total <= MAX_INPUT_BYTES ? parts : splitParts(parts, MAX_INPUT_BYTES)[0]);
    const requests = new RequestWalker(input);
    let forecast: Forecast | undefined;
    for (let at = 0, left = this.#memory.delaysReplies ? MAX_REQUESTS : 1; left > 0; left--) {
      const end = requests.endOf(at);
      if (end < 0) break;
      const { name } = requests;
      const row = isCostly(name) ? node.table.get(name) : undefined;
      if (name === "select" || row?.facts.flags.includes("blocking")) break;
      if (row?.keyspace !== undefined) {
        const isRepeatable = !row.write || runsScripts(row.facts);
        const own = this.#ofRequest(session, name, input.subarray(at, end), isRepeatable);
        if (end - at === total) return own;
        if (own !== undefined && own.bytes > (forecast?.bytes ?? 0)) forecast = known(own.bytes);
      }
      at = end;
    }
    return forecast;
  }

  /** True if no large replies are unread or expected, and no request in #repeated is unanswered. */
  #isCalm(): boolean {
    return this.#memory.replyBytes === 0 && this.#repeated.size === 0;
  }

  /** Decides whether to examine the next chunk of input while #isCalm is true. */
  #samples(session: ClientState): boolean {
    const ring = this.#node.ring?.ring;
    if (ring === undefined) return false;
    const isLight = this.waitingClients < SAMPLE_STRIDE && this.#node.forwarding === undefined;
    if (isLight && session.isPlainAndStrict) return false;
    const { sets } = ring;
    if (this.#placement?.sets !== sets) {
      const forwards = sets.some(({ local }) => !local.includes(ring.topology.self));
      this.#placement = { sets, forwards };
    }
    const forwards = this.#placement.forwards || this.#node.forwarding !== undefined;
    return forwards || ++this.#chunks % SAMPLE_STRIDE === 0;
  }

  /**
   * Like forecast(), for input that a proxy passes on. Parsing it would cost a third of the proxy's
   * throughput, so all short input counts as a probe until its reply is known.
   */
  ofRelayed(input: Uint8Array): Forecast | undefined {
    if (input.length > MAX_RELAYED_BYTES) return undefined;
    // V8 stores 30 bits without an allocation.
    const request = fnv1a(input) >>> 2;
    const last = this.#remembered.get(request);
    return { bytes: last ?? 0, request, isProbe: last === undefined };
  }

  /** Returns the size of the values that a command returns whole, as far as the table shows it. */
  ofCommand({ authenticated, database }: ClientState, args: Arguments): number {
    const name = args.word(0);
    if (!authenticated || !isCostly(name) || this.#node.backend !== undefined) return 0;
    // A lookup can grow the kernel's memory, which invalidates the views of the arguments.
    const length = Math.min(args.length, MAX_WORDS);
    const words = Array.from({ length }, (_, at) => args.view(at).slice(0, MAX_REQUEST_BYTES));
    return this.#sizeOf(database, wholeValueKeys(name, words)) ?? 0;
  }

  #ofRequest(
    { database }: ClientState,
    name: string,
    bytes: Uint8Array,
    isRepeatable: boolean,
  ): Forecast | undefined {
    const { ring, strict, forwarding } = this.#node;
    const isStrict = strict?.covers(database) === true;
    const keys = wholeValueKeys(name, leadingWords(bytes, MAX_WORDS).words);
    const size = this.#sizeOf(database, keys);
    if (size) return size < LARGE_REPLY_BYTES ? undefined : known(size);
    const mayBeElsewhere = (isStrict ? forwarding : ring) !== undefined;
    const isMissing = size === 0 && !mayBeElsewhere;
    if (isMissing || !isRepeatable || bytes.length > MAX_REQUEST_BYTES) return undefined;
    const request = `${database} ${latin1(bytes)}`;
    const last = this.#remembered.get(request);
    const isProbe = last === undefined && keys.length !== 0 && mayBeElsewhere;
    return { bytes: last ?? 0, request, isProbe };
  }

  /** Returns the total size of the values in the table, or undefined if there is no lookup. */
  #sizeOf(database: number, keys: readonly Uint8Array[]): number | undefined {
    const store = keys.length === 0 ? undefined : this.#readableStore(database);
    return store && keys.reduce((sum, key) => sum + valueBytes(store, database, key), 0);
  }

  /** Returns undefined in the middle of a log entry or a script, when a lookup could expire a key. */
  #readableStore(database: number): EmbeddedStore | undefined {
    const { store, strict, state } = this.#node;
    if (strict?.covers(database)) return strict.machine.isSettled ? strict.store : undefined;
    return store.changes.isHeld || state.busyText !== undefined ? undefined : store;
  }

  /** Records the size of the reply to a request. Call it before endProbe(). */
  learn(request: RequestKey, bytes: number): void {
    const remembered = this.#remembered;
    // A frequent request stays known, because its clients would otherwise wait for probes again.
    const isFrequent = remembered.delete(request) || this.#repeated.has(request);
    if (bytes < LARGE_REPLY_BYTES && !isFrequent) return;
    if (remembered.size === MAX_REMEMBERED) remembered.delete(remembered.keys().next().value!);
    remembered.set(request, bytes);
  }

  /** Returns true if a probe must wait until an equal one has been answered. */
  hasEnoughProbes(request: RequestKey): boolean {
    const most = MAX_PROBES[this.#node.backend === undefined ? "member" : "proxy"];
    return (this.#probes.get(request) ?? 0) >= most && !this.#remembered.has(request);
  }

  /** Records that a probe has arrived, and returns true if it must wait. */
  noteProbe(request: RequestKey): boolean {
    if (this.#probes.has(request)) this.#repeated.add(request);
    return this.hasEnoughProbes(request);
  }

  beginProbe(request: RequestKey): void {
    this.#probes.set(request, (this.#probes.get(request) ?? 0) + 1);
  }

  /** Returns true if other probes may be waiting. */
  endProbe(request: RequestKey): boolean {
    const count = this.#probes.get(request)!;
    if (count > 1) {
      this.#probes.set(request, count - 1);
      return true;
    }
    this.#probes.delete(request);
    return this.#repeated.delete(request);
  }

  /** Forgets the replies when no client is behind, because the values change. */
  tick(): void {
    if (this.#isCalm()) this.#remembered.clear();
  }
}

const known = (bytes: number): Forecast => ({ bytes, request: undefined, isProbe: false });

/** The arguments after the key with which a command on a range returns everything. */
const WHOLE_RANGE = /^(?:0 -1|- \+|\+ -|-inf \+?inf|\+?inf -inf)(?: withscores)?$/;

/** Returns the keys whose whole values a request returns. */
function wholeValueKeys(name: string, words: readonly Uint8Array[]): readonly Uint8Array[] {
  if (name === "mget") return words.slice(1);
  const rest = () => words.slice(2).map((word) => keywordOf(word));
  let isWhole: boolean;
  if (name.startsWith("json.")) isWhole = name === "json.get" && /^[$.]?$/.test(rest().join(" "));
  else if (/^(?:get|[lxz]|[xz]rev)range/.test(name)) isWhole = WHOLE_RANGE.test(rest().join(" "));
  else isWhole = readsWholeValue(name);
  return isWhole ? words.slice(1, 2) : [];
}
