// DBSIZE, KEYS, SCAN and RANDOMKEY in a ring. These commands ask one replica of each range (its
// teller, see gather-view.ts) and combine the results.

import { RingletError } from "../../base/errors.ts";
import { FieldReader } from "../../base/fields.ts";
import { sleep } from "../../base/sleep.ts";
import { RespWriter } from "../../codec/resp-writer.ts";
import type { ScanOptions } from "../../commands/scan-options.ts";
import { replyTooLong } from "../../store/reply.ts";
import { BufferedReplies } from "../../store/slices/buffered-replies.ts";
import { runNow } from "../../store/slices/steps.ts";
import type { KeyFilter } from "../commands/client-command.ts";
import type { RequestOptions } from "../commands/requests/execute-request.ts";
import type { RingContext } from "../commands/ring-context.ts";
import { hasSuccessor } from "../placement/executors.ts";
import { memberName } from "../placement/member.ts";
import type { Member, ReplicaSet } from "../placement/topology.ts";
import { mayBeRead } from "../quorum/quorum.ts";
import { expiryOf, REQUEST_KIND } from "../ring-api.ts";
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
import { ScanWalk } from "./scan-walk.ts";
import { ScannedKeys } from "./scanned-keys.ts";

export interface GatherOptions extends RequestOptions {
  /** Limits the command to some keys (--cluster-enabled). If undefined, all keys are included. */
  readonly share?: KeyFilter | undefined;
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

/** The delay before a command starts again after OwnersChanged, in ms. */
const RETRY_MS = 20;

/** The number of keys that KEYS requests from a member at a time. */
const KEYS_AT_ONCE = 5_000;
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
  async keys(
    { database, protocol, share }: GatherOptions,
    deadline: number,
    pattern: Uint8Array,
  ): Promise<Uint8Array> {
    const look = this.#look(database, deadline);
    const pageOptions = { count: KEYS_AT_ONCE, pattern, type: undefined };
    const found = new BufferedReplies();
    const limitBytes = this.#context.store.replyLimitBytes;
    await Promise.all(
      look.tellers.map(async (teller) => {
        let cursor = 0;
        do {
          const step = await this.#scan(teller, look, { database, cursor, ...pageOptions });
          for (const key of step.keys) if (share?.(key) !== false) found.bulk(key);
          if (found.bytes > limitBytes) return;
          cursor = step.next;
        } while (cursor !== 0);
      }),
    );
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
  async scan(
    { database, protocol, share }: GatherOptions,
    deadline: number,
    cursor: bigint,
    options: Pick<ScanOptions, "count" | "pattern" | "type">,
  ): Promise<Uint8Array> {
    const { port } = this.#context;
    const pageOptions = { pattern: options.pattern?.pattern, type: options.type };
    const walk = new ScanWalk(port, {
      surely: (member) => this.#tells(member),
      perhaps: (member) => this.#mayTell(member, database),
    });
    // A scan restarts when members have joined or left.
    const cursors = new ScanCursors(port.topology, cursor);
    const { marks } = cursors;
    const place = cursor === SCAN_START ? undefined : cursors.decode(cursor);
    const { stop, isSame } =
      place === undefined
        ? { stop: walk.first(), isSame: false }
        : walk.resume(place.member, (other) => walk.markOf(other, marks) === place.mark);
    const local = isSame ? place!.local : 0;
    const count = Math.min(options.count, MAX_SCAN_COUNT);
    const { teller, view } = stop;
    const look = { view, tellers: [teller], deadline };
    const step = await this.#scan(teller, look, { ...pageOptions, database, cursor: local, count });
    const keys = [...step.keys];
    let { next } = step;
    while (!isShort(next)) {
      const more = await this.#scan(teller, look, {
        ...pageOptions,
        database,
        cursor: next,
        count: 1,
      });
      keys.push(...more.keys);
      next = more.next;
    }
    const at = next === 0 ? walk.after(stop) : stop;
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
      const shared = share === undefined ? keys : keys.filter(share);
      reply.array(shared.length);
      for (const key of shared) reply.bulk(key);
    });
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
