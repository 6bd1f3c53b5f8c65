/**
 * COPY and RENAME of a long hash in a ring: others come in between while the executor copies it,
 * and the other replicas make the same copy of what they hold. Who holds something else is sent the
 * copy afterwards.
 *
 *   request   u8 1: the source is removed   u8 database   bytes key of the source   u8 database   bytes key of the target
 *             u64 digest of the source   u64 stamp and u16 node of the write
 *   answer    u8 1: it is done
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { mintStamp } from "../../store/records.ts";
import { HashCopy, type HashMove } from "../../store/replication/hash-copy.ts";
import { knownFields } from "../../store/replication/parts.ts";
import { nodeOf, stampFrom, timeOf } from "../../store/replication/stamp.ts";
import type { Slicer } from "../../store/slices/slicer.ts";
import type { Member } from "../placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../ring-api.ts";
import type { ReplicaCommand } from "./own-copy.ts";
import { notHere } from "./ring-error.ts";

/** Fields up to which a hash is copied at once. */
const FEW_FIELDS = 5000;
/** How many are copied in a ms on a machine that has much else to do. */
const FIELDS_PER_MS = 50;
/** How often it is tried while others write to one of the keys. */
const MAX_ROUNDS = 3;

export interface LongMovesParts {
  readonly port: RingPort;
  readonly store: EmbeddedStore;
  readonly runtime: Runtime;
  readonly slicer: Slicer;
  readonly requestTimeoutMs: () => number;
}

export class LongMoves {
  readonly #parts: LongMovesParts;

  constructor(parts: LongMovesParts) {
    this.#parts = parts;
    parts.port.onRequest(REQUEST_KIND.copyHash, ({ body }) => this.#answer(new FieldReader(body)));
  }

  /** What a command copies that must not hold up others; undefined: it runs as any other. */
  find({ found, args, options }: Pick<ReplicaCommand, "found" | "args" | "options">) {
    if (found.name !== "copy" && found.name !== "rename") return undefined;
    const { port, store } = this.#parts;
    const [, source, target] = args;
    const { database } = options;
    const moveOptions =
      found.name === "copy" ? moveOptionsOf(args, database) : { database, replace: true };
    if (source === undefined || target === undefined || moveOptions === undefined) return undefined;
    const isSame = moveOptions.database === database && latin1(source) === latin1(target);
    // Members of the last release do not know the request.
    if (isSame || port.hasOlderMembers === true) return undefined;
    if (knownFields(store, database, source) <= FEW_FIELDS) return undefined;
    const to = { database: moveOptions.database, key: target };
    if (!moveOptions.replace && store.databases[to.database]!.peek(store.place(target)) !== 0) {
      return undefined;
    }
    return { from: { database, key: source }, to, removes: found.name === "rename" };
  }

  /** Copies it here; undefined: others write to it all the time, or there is no room. */
  async run(move: HashMove): Promise<HashCopy | undefined> {
    const { runtime, store } = this.#parts;
    for (let round = 0; round < MAX_ROUNDS; round++) {
      store.setNow(runtime.now());
      const copy = new HashCopy(store, move, mintStamp(store));
      await this.#inSlices(copy);
      if (copy.isDone) return copy;
    }
    return undefined;
  }

  /** Has another replica do the same. Rejects with RingletError. */
  async tell(member: Member, { move, stamp, digest, fields }: HashCopy): Promise<void> {
    const { from, to, removes } = move;
    const body = new FieldWriter()
      .u8(removes ? 1 : 0)
      .u8(from.database)
      .bytes(from.key)
      .u8(to.database)
      .bytes(to.key)
      .u64(digest!)
      .u64(timeOf(stamp))
      .u16(nodeOf(stamp))
      .done();
    await this.#parts.port.request(member, REQUEST_KIND.copyHash, body, this.timeoutMs(fields));
  }

  /** How long another replica may take. */
  timeoutMs(fields: number): number {
    return this.#parts.requestTimeoutMs() + fields / FIELDS_PER_MS;
  }

  async #answer(reader: FieldReader): Promise<Uint8Array> {
    const { port, runtime, store } = this.#parts;
    const removes = reader.u8() === 1;
    const from = { database: reader.u8(), key: reader.bytes().slice() };
    const to = { database: reader.u8(), key: reader.bytes().slice() };
    const digest = reader.u64();
    const time = reader.u64();
    const stamp = stampFrom(time, reader.u16());
    reader.end();
    store.setNow(runtime.now());
    const isKnown = from.database < DATABASES && to.database < DATABASES;
    if (port.isFenced || !isKnown || store.kernel.hostObserve(time) === 0) {
      throw notHere("the target node cannot copy a hash now");
    }
    const copy = new HashCopy(store, { from, to, removes }, stamp, digest);
    await this.#inSlices(copy);
    return Uint8Array.of(copy.isDone ? 1 : 0);
  }

  async #inSlices(copy: HashCopy): Promise<void> {
    const steps = copy.steps();
    while (!(await this.#parts.slicer.next(steps, () => false)));
  }
}

/** What stands behind the keys of COPY; undefined where it cannot be. */
function moveOptionsOf(args: readonly Uint8Array[], selected: number) {
  let [database, replace] = [selected, false];
  for (let i = 3; i < args.length; i++) {
    const word = latin1(args[i]!).toLowerCase();
    const next = args[i + 1];
    if (word === "replace") replace = true;
    else if (word === "db" && next !== undefined && /^(?:\d|1[0-5])$/.test(latin1(next))) {
      database = Number(latin1(next));
      i++;
    } else return undefined;
  }
  return { database, replace };
}
