// DBSIZE, KEYS, SCAN and RANDOMKEY in a ring. These commands ask one replica of each range (its
// teller, see gather-view.ts) and combine the results. At a quorum level, KEYS and SCAN also ask
// further replicas (witnesses.ts).

import { RingletError } from "../../base/errors.ts";
import { FieldReader } from "../../base/fields.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { sleep } from "../../base/sleep.ts";
import { hasSuccessor } from "../../cluster/placement/executors.ts";
import { memberName } from "../../cluster/placement/member.ts";
import type { Member, ReplicaSet } from "../../cluster/placement/topology.ts";
import { mayBeRead } from "../../cluster/quorum/quorum.ts";
import { expiryOf, REQUEST_KIND } from "../../cluster/ring-api.ts";
import { RespWriter } from "../../codec/resp-writer.ts";
import type { ScanOptions } from "../../commands/scan-options.ts";
import { isError } from "../../engine/encoded-replies.ts";
import { replyTooLong } from "../../store/reply.ts";
import { BufferedReplies } from "../../store/slices/buffered-replies.ts";
import { runNow } from "../../store/slices/steps.ts";
import type { KeyFilter } from "../commands/client-command.ts";
import type { RequestOptions } from "../commands/requests/execute-request.ts";
import type { RingContext } from "../commands/ring-context.ts";
import { ToldKeys } from "./assigned-keys.ts";
import {
  decodeScan,
  encodeGather,
  type GatherRequest,
  type ScanRequest,
  type ScanStep,
} from "./gather-request.ts";
import { type GatherServer, tell } from "./gather-server.ts";
import { GatherView } from "./gather-view.ts";
import { isShort, SCAN_START, ScanCursors } from "./scan-cursor.ts";
import { type ScanStop, ScanWalk } from "./scan-walk.ts";
import { ScannedKeys } from "./scanned-keys.ts";
import { needsWitnesses, Witnesses } from "./witnesses.ts";

export interface GatherOptions extends RequestOptions {
  /** Limits the command to some keys (--cluster-enabled). If undefined, all keys are included. */
  readonly share?: KeyFilter | undefined;
  /** Runs TYPE on a key at the read level, and resolves to the reply. */
  readonly typeOf: (key: Uint8Array) => Promise<Uint8Array>;
}

/** One attempt of KEYS or SCAN. It has no witnesses if one replica meets the read level. */
interface Listing {
  readonly options: GatherOptions;
  readonly witnesses: Witnesses | undefined;
}

/**
 * The members that a command asks, and the deadline for all of its steps together, in ms of
 * Runtime.monotonic().
 */
interface Look {
  readonly view: GatherView;
  readonly tellers: readonly Member[];
  readonly deadline: number;
  /** The topology version. SCAN has none, because it must repeat a moving key rather than miss it. */
  readonly version?: number;
}

/** Thrown if the members that were asked may disagree on the owners of some keys. */
class OwnersChanged extends Error {}

/** Thrown if a witness has not answered. */
class WitnessFailed extends Error {
  readonly witness: Member;

  constructor(witness: Member) {
    super();
    this.witness = witness;
  }
}

/** Thrown if the read of a key has failed. Its error is the reply to the command. */
class ReadFailed extends Error {
  readonly reply: Uint8Array;

  constructor(reply: Uint8Array) {
    super();
    this.reply = reply;
  }
}

/** The delay before a command starts again after OwnersChanged, in ms. */
const RETRY_MS = 20;

/** The number of keys that KEYS requests from a member at a time. */
const KEYS_AT_ONCE = 5_000;
/** The number of keys on which replicas differ that are read at a time. */
const READS_AT_ONCE = 500;
/** The maximum number of keys that SCAN requests, regardless of its COUNT. */
const MAX_SCAN_COUNT = 100_000;
/** The number of keys that RANDOMKEY draws before it scans for a key that matches `share`. */
const DRAWS_FOR_SHARE = 32;

export class Gather {
  readonly #context: RingContext;
  readonly #server: GatherServer;

  constructor(context: RingContext, server: GatherServer) {
    this.#context = context;
    this.#server = server;
  }

  /** Repeats a command until all members have answered it for the same owners. */
  async withStableOwners(deadline: number, run: () => Promise<Uint8Array>): Promise<Uint8Array> {
    const { runtime } = this.#context;
    do {
      try {
        return await run();
      } catch (error) {
        if (!(error instanceof OwnersChanged)) throw error;
      }
      await sleep(runtime, RETRY_MS);
    } while (runtime.monotonic() < deadline);
    throw new RingletError(
      "RANGE_UNREACHABLE",
      "Dynomite: keys are moving between members, so the reply would be incomplete: try again",
    );
  }

  /**
   * Runs DBSIZE. Like the other commands, it throws RANGE_UNREACHABLE if a range has not answered
   * by the deadline.
   */
  async size({ database, protocol, share }: GatherOptions, deadline: number): Promise<Uint8Array> {
    if (share !== undefined) {
      let count = 0;
      for await (const keys of this.#pages(database, deadline)) count += keys.filter(share).length;
      return written(protocol, (reply) => reply.integer(count));
    }
    const sizes = await this.#sizes(database, this.#look(database, deadline));
    return written(protocol, (reply) => reply.integer(sizes.reduce((sum, size) => sum + size, 0)));
  }

  /** Runs KEYS. */
  keys(options: GatherOptions, deadline: number, pattern: Uint8Array): Promise<Uint8Array> {
    return this.#withWitnesses(options, (listing) => this.#keys(listing, deadline, pattern));
  }

  async #keys(listing: Listing, deadline: number, pattern: Uint8Array): Promise<Uint8Array> {
    const { port, store } = this.#context;
    const { witnesses, options } = listing;
    const { database, protocol, share } = options;
    const look = this.#look(database, deadline);
    const request = { database, count: KEYS_AT_ONCE, pattern, type: undefined };
    const witnessesOf = (set: ReplicaSet) => witnesses?.of(set, look.view.tellerOf(set)!) ?? [];
    const found = new BufferedReplies();
    const limitBytes = store.replyLimitBytes;
    /** The keys that some of their replicas have reported, and how many have not. */
    const disputed = new Map<string, number>();
    let isOver = false;
    const list = async (member: Member, isWitness: boolean): Promise<void> => {
      let cursor = 0;
      do {
        const step = isWitness
          ? await this.#scanWitness(member, look, { ...request, cursor })
          : await this.#scan(member, look, { ...request, cursor });
        for (const key of step.keys) {
          if (share?.(key) === false) continue;
          const others = witnesses === undefined ? [] : witnessesOf(port.replicasOf(key));
          if (isWitness && !others.includes(member)) continue;
          const name = others.length === 0 ? "" : latin1(key);
          const left = others.length === 0 ? 0 : (disputed.get(name) ?? others.length + 1) - 1;
          if (left !== 0) disputed.set(name, left);
          else found.bulk(key);
          if (left === 0 && others.length !== 0) disputed.delete(name);
        }
        cursor = step.next;
      } while (cursor !== 0 && found.bytes <= limitBytes && !isOver);
    };
    const asked = [...new Set(port.sets.flatMap(witnessesOf))];
    await Promise.all([
      ...look.tellers.map((teller) => list(teller, false)),
      ...asked.map((witness) => list(witness, true)),
    ]).finally(() => {
      isOver = true;
    });
    if (found.bytes <= limitBytes) {
      const keys = Array.from(disputed.keys(), (name) => fromLatin1(name));
      for (const key of await this.#existing(options, keys, undefined, deadline)) found.bulk(key);
    }
    return written(protocol, (reply) => {
      if (found.bytes > limitBytes) return reply.error(replyTooLong({ limitBytes }));
      reply.keepsAll = true;
      runNow(found.writeTo(reply, (count) => reply.array(count)));
    });
  }

  /**
   * Runs SCAN, which visits one member after another. If the teller of a member's keys changes
   * during the scan, those keys are scanned again from the start. A key may therefore be returned
   * twice, but a key that exists throughout the scan is never missed.
   */
  scan(
    options: GatherOptions,
    deadline: number,
    cursor: bigint,
    page: Pick<ScanOptions, "count" | "pattern" | "type">,
  ): Promise<Uint8Array> {
    const request = {
      database: options.database,
      count: Math.min(page.count, MAX_SCAN_COUNT),
      pattern: page.pattern?.pattern,
      type: page.type,
    };
    return this.#withWitnesses(options, (listing) =>
      this.#page(listing, deadline, cursor, request),
    );
  }

  async #page(
    listing: Listing,
    deadline: number,
    cursor: bigint,
    request: Omit<ScanRequest, "kind" | "cursor">,
  ): Promise<Uint8Array> {
    const { port } = this.#context;
    const { database, protocol, share } = listing.options;
    const tellers = {
      surely: (member: Member) => this.#tells(member),
      perhaps: (member: Member) => this.#mayTell(member, database),
    };
    const walk = new ScanWalk(port, tellers, listing.witnesses);
    // A scan restarts when members have joined or left.
    const cursors = new ScanCursors(port.topology, cursor);
    const { marks } = cursors;
    const place = cursor === SCAN_START ? undefined : cursors.decode(cursor);
    const { stop, isSame } =
      place === undefined
        ? { stop: walk.first(), isSame: false }
        : walk.resume(place.member, (other) => walk.markOf(other, marks) === place.mark);
    let at: ScanStop | undefined = stop;
    let next = isSame ? place!.local : 0;
    const keys = new Map<string, Uint8Array>();
    // A witness rarely has a key to report, so the call goes on to the next stop if it has finished.
    for (let goesOn = true; goesOn && at !== undefined;) {
      const step = await this.#pageOf(listing, at, deadline, { ...request, cursor: next });
      for (const key of step.keys) if (share?.(key) !== false) keys.set(latin1(key), key);
      next = step.next;
      goesOn = next === 0 && at.witnessed !== undefined;
      if (next === 0) at = walk.after(at);
    }
    const end =
      at === undefined
        ? SCAN_START
        : cursors.encode({
            member: at.member.index,
            mark: walk.markOf(at, marks),
            local: next,
          });
    return written(protocol, (reply) => {
      reply.array(2);
      reply.latin1(String(end));
      reply.array(keys.size);
      for (const key of keys.values()) reply.bulk(key);
    });
  }

  /**
   * Returns the next keys of a stop. A witness reports only the keys that their teller lacks. The teller
   * is scanned afterwards, so a key that reaches it in the meantime is not missed.
   */
  async #pageOf(
    { options, witnesses }: Listing,
    { teller, view, witnessed }: ScanStop,
    deadline: number,
    request: Omit<ScanRequest, "kind">,
  ): Promise<ScanStep> {
    const { port } = this.#context;
    const look = { view, tellers: [teller], deadline };
    const scan = (cursor: number, count: number) =>
      witnessed === undefined
        ? this.#scan(teller, look, { ...request, cursor, count })
        : this.#scanWitness(teller, look, { ...request, cursor, count });
    const least = witnessed === undefined ? 0 : KEYS_AT_ONCE;
    const step = await scan(request.cursor, Math.max(request.count, least));
    const keys = [...step.keys];
    let { next } = step;
    while (!isShort(next)) {
      const more = await scan(next, 1);
      keys.push(...more.keys);
      next = more.next;
    }
    if (witnesses === undefined) return { next, keys };
    const missing = await this.#missing(keys, request, look, (key) => {
      const set = port.replicasOf(key);
      if (witnessed === undefined) return witnesses.of(set, teller);
      const own = witnessed(set);
      return own === undefined ? [] : [own];
    });
    const disputed = Array.from(missing, (name) => fromLatin1(name));
    const existing = await this.#existing(options, disputed, request.type, deadline);
    if (witnessed !== undefined) return { next, keys: existing };
    const agreed = missing.size === 0 ? keys : keys.filter((key) => !missing.has(latin1(key)));
    return { next, keys: [...agreed, ...existing] };
  }

  /** Runs a listing. If a witness fails to answer, starts again with another one. */
  async #withWitnesses(
    options: GatherOptions,
    run: (listing: Listing) => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const { port } = this.#context;
    const { level, database } = options;
    if (!needsWitnesses(port.sets, level)) return run({ options, witnesses: undefined });
    for (const failed = new Set<Member>(); ;) {
      const witnesses = new Witnesses({
        level,
        self: port.topology.self,
        surely: (member) => !failed.has(member) && this.#tells(member),
        perhaps: (member) => !failed.has(member) && this.#mayTell(member, database),
      });
      try {
        return await run({ options, witnesses });
      } catch (error) {
        if (error instanceof ReadFailed) return error.reply;
        if (!(error instanceof WitnessFailed)) throw error;
        failed.add(error.witness);
      }
    }
  }

  /** Returns a page of all the keys that a witness stores. Throws WitnessFailed. */
  async #scanWitness(
    witness: Member,
    look: Look,
    request: Omit<ScanRequest, "kind">,
  ): Promise<ScanStep> {
    const view = new GatherView(new Set([witness]), witness.rack, true);
    try {
      // Without a version, the witness also reports the keys that it holds for other members.
      const own = { view, tellers: [witness], deadline: this.#halfwayTo(look.deadline) };
      return await this.#scan(witness, own, request);
    } catch (error) {
      throw error instanceof RingletError ? new WitnessFailed(witness) : error;
    }
  }

  /**
   * Returns the keys that at least one of their `replicas` lacks, as Latin-1. A replica that cannot tell
   * counts as lacking them.
   */
  async #missing(
    keys: readonly Uint8Array[],
    { database, type }: Pick<ScanRequest, "database" | "type">,
    { view, tellers, deadline }: Look,
    replicas: (key: Uint8Array) => readonly Member[],
  ): Promise<Set<string>> {
    const byMember = new Map<Member, Uint8Array[]>();
    for (const key of keys) {
      for (const member of replicas(key)) {
        if (!byMember.has(member)) byMember.set(member, []);
        byMember.get(member)!.push(key);
      }
    }
    const look = { view, tellers, deadline: this.#halfwayTo(deadline) };
    const missing = new Set<string>();
    await Promise.all(
      Array.from(byMember, async ([member, asked]) => {
        let lacking: readonly Uint8Array[] = asked;
        try {
          const request = { kind: "missing", database, keys: asked, type } as const;
          lacking = new FieldReader(await this.#ask(member, look, request)).list();
        } catch (error) {
          if (!(error instanceof RingletError)) throw error;
        }
        for (const key of lacking) missing.add(latin1(key));
      }),
    );
    return missing;
  }

  /** Reads keys at the read level, and returns those that exist with the type. Throws ReadFailed. */
  async #existing(
    { typeOf }: GatherOptions,
    keys: readonly Uint8Array[],
    type: string | undefined,
    deadline: number,
  ): Promise<Uint8Array[]> {
    const existing: Uint8Array[] = [];
    for (let at = 0; at < keys.length; at += READS_AT_ONCE) {
      if (this.#context.runtime.monotonic() >= deadline) {
        throw new RingletError(
          "RANGE_UNREACHABLE",
          "Dynomite: the replicas differ in too many keys to list them in time: try again",
        );
      }
      const some = keys.slice(at, at + READS_AT_ONCE);
      for (const [index, reply] of (await Promise.all(some.map(typeOf))).entries()) {
        if (isError(reply)) throw new ReadFailed(reply);
        const found = latin1(reply, 1, reply.length - 3);
        if (found !== "none" && found === (type ?? found)) existing.push(some[index]!);
      }
    }
    return existing;
  }

  /** Returns the deadline of a request after whose failure another way must still be tried. */
  #halfwayTo(deadline: number): number {
    return (this.#context.runtime.monotonic() + deadline) / 2;
  }

  /** Runs RANDOMKEY. Picks a teller, weighted by its number of keys, and then one of its keys. */
  async random(options: GatherOptions, deadline: number): Promise<Uint8Array> {
    const key = await this.#randomKey(options, deadline);
    return written(options.protocol, (reply) => (key ? reply.bulk(key) : reply.null()));
  }

  async #randomKey(
    { database, share }: GatherOptions,
    deadline: number,
  ): Promise<Uint8Array | undefined> {
    const look = this.#look(database, deadline);
    const sizes = await this.#sizes(database, look);
    if (share === undefined) return this.#draw(database, look, sizes);
    for (let draws = 0; draws < DRAWS_FOR_SHARE; draws++) {
      const key = await this.#draw(database, look, sizes);
      if (key === undefined || share(key)) return key;
    }
    for await (const keys of this.#pages(database, deadline)) {
      const shared = keys.filter(share);
      if (shared.length !== 0) return shared[this.#context.store.randomBelow(shared.length)];
    }
    return undefined;
  }

  async #draw(
    database: number,
    look: Look,
    sizes: readonly number[],
  ): Promise<Uint8Array | undefined> {
    for (const teller of this.#drawOrder(look.tellers, sizes)) {
      const body = await this.#ask(teller, look, { kind: "random", database });
      const [key] = new FieldReader(body).list();
      if (key !== undefined) return key;
    }
    return undefined;
  }

  /** Yields all keys of a database. Each page has its own timeout, so any number of keys works. */
  async *#pages(database: number, deadline: number): AsyncGenerator<readonly Uint8Array[]> {
    const { runtime, requestTimeoutMs } = this.#context;
    let look = this.#look(database, deadline);
    const request = { database, count: KEYS_AT_ONCE, pattern: undefined, type: undefined };
    for (const teller of look.tellers) {
      let cursor = 0;
      do {
        const step = await this.#scan(teller, look, { ...request, cursor });
        yield step.keys;
        cursor = step.next;
        look = { ...look, deadline: runtime.monotonic() + requestTimeoutMs() };
      } while (cursor !== 0);
    }
  }

  #look(database: number, deadline: number): Look {
    const { port } = this.#context;
    const known = GatherView.now(port.topology, (member) => this.#tells(member));
    const view = port.sets.every((set) => known.tellerOf(set) !== undefined)
      ? known
      : GatherView.now(port.topology, (member) => this.#mayTell(member, database));
    return { view, tellers: view.tellers(port.sets), deadline, version: port.version ?? 0 };
  }

  /**
   * Returns true if a member serves reads. If the member is this node, its backend must also be up.
   * Another member that is slow is left out if other replicas can report all of its keys, and so
   * is any member that could not store some writes.
   */
  #tells(member: Member): boolean {
    const { port } = this.#context;
    if (!port.isReadable(member) || !port.isUp(member)) return false;
    const { incomplete } = port;
    if (incomplete?.has(member)) {
      return port.sets.some((set) => set.local.includes(member) && !incomplete.avoids(member, set));
    }
    if (member === port.topology.self || !port.isSlow?.(member)) return true;
    const isNeeded = (set: ReplicaSet) =>
      !hasSuccessor(port, set, member) || set.local.some((one) => incomplete?.has(one));
    return port.sets.some((set) => set.local.includes(member) && isNeeded(set));
  }

  /**
   * Returns true if a member can be asked when no other teller is available. This includes
   * reachable members that may be fenced, and Dynomite nodes, which report the keys of their
   * backends.
   */
  #mayTell(member: Member, database: number): boolean {
    const { port } = this.#context;
    return mayBeRead(port, member) || (database === 0 && port.dnode(member) === "up");
  }

  #sizes(database: number, look: Look): Promise<number[]> {
    return Promise.all(
      look.tellers.map(async (teller) => {
        const body = await this.#ask(teller, look, { kind: "count", database });
        return Number(new FieldReader(body).u64());
      }),
    );
  }

  async #scan(teller: Member, look: Look, request: Omit<ScanRequest, "kind">): Promise<ScanStep> {
    return decodeScan(await this.#ask(teller, look, { kind: "scan", ...request }));
  }

  async #ask(member: Member, look: Look, request: GatherRequest): Promise<Uint8Array> {
    const response = await this.#request(member, look, request);
    const { version = 0 } = this.#context.port;
    if (response.length === 0 || version !== (look.version ?? version)) throw new OwnersChanged();
    return response;
  }

  async #request(
    member: Member,
    { view, deadline, version }: Look,
    request: GatherRequest,
  ): Promise<Uint8Array> {
    const { port, runtime, store } = this.#context;
    const body = encodeGather(request, view, version);
    try {
      const left = expiryOf(port, deadline) - runtime.monotonic();
      if (left <= 0) throw new RingletError("DEADLINE", "the command timed out");
      if (member === port.topology.self) return await this.#server.serve(body);
      if (port.dnode(member) !== undefined) {
        const keys = new ScannedKeys({
          ask: (args) => port.sendDnode(member, args, false, deadline),
          knowsSize: false,
          randomBelow: (limit) => store.randomBelow(limit),
        });
        return await tell(keys, request, new ToldKeys(port, view, member));
      }
      return await port.request(member, REQUEST_KIND.gather, body, left);
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      throw new RingletError(
        "RANGE_UNREACHABLE",
        `Dynomite: ${memberName(member)}, which holds a part of the keys, has not answered (${error.code}), so the reply would be incomplete: try again`,
        { cause: error },
      );
    }
  }

  /** Returns the tellers that have keys, starting with a random one weighted by its key count. */
  #drawOrder(tellers: readonly Member[], sizes: readonly number[]): Member[] {
    const total = sizes.reduce((sum, size) => sum + size, 0);
    if (total === 0) return [];
    let left = this.#context.store.randomBelow(Math.min(total, 0xffffffff));
    let drawn = 0;
    while (left >= sizes[drawn]!) left -= sizes[drawn++]!;
    const withKeys = tellers.filter((_, i) => sizes[i] !== 0 && i !== drawn);
    return [tellers[drawn]!, ...withKeys];
  }
}

function written(protocol: 2 | 3, write: (reply: RespWriter) => void): Uint8Array {
  const reply = new RespWriter();
  reply.protocol = protocol;
  write(reply);
  return reply.view();
}
