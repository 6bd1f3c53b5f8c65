// Serves gather requests from this node and other members by counting, scanning or sampling the
// local keys that are assigned to this node.

import { FieldWriter } from "../../base/fields.ts";
import { REQUEST_KIND } from "../../cluster/ring-api.ts";
import { isMeant } from "../../commands/scan-options.ts";
import type { Database, Entry } from "../../store/database.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { Glob } from "../../store/glob.ts";
import type { Slicer } from "../../store/slices/slicer.ts";
import type { Steps } from "../../store/slices/steps.ts";
import type { RingContext } from "../commands/ring-context.ts";
import { notHere } from "../commands/ring-error.ts";
import { ToldKeys } from "./assigned-keys.ts";
import {
  decodeGather,
  type GatherRequest,
  type MissingRequest,
  type ScanRequest,
  type ScanStep,
} from "./gather-request.ts";

/** The source of the keys that a member reports. A requested database may not exist. */
export interface KeyTeller {
  count(database: number, told: ToldKeys): number | Promise<number>;
  scan(request: ScanRequest, told: ToldKeys): ScanStep | Promise<ScanStep>;
  /** Returns a random key, or undefined if no key was found. */
  random(
    database: number,
    told: ToldKeys,
  ): Uint8Array | undefined | Promise<Uint8Array | undefined>;
  /** Returns the requested keys that are missing, or have another type. */
  missing(request: MissingRequest): readonly Uint8Array[] | Promise<readonly Uint8Array[]>;
}

/**
 * The step limit of a scan request, before the allowance for COUNT is added. It bounds the work in
 * empty parts of the table.
 */
const MIN_STEPS = 1024;
/** The number of scan steps that run without yielding to other clients. */
const STEPS_AT_ONCE = 8;
/** The number of keys that random() draws before it gives up finding an assigned key. */
const DRAWS = 256;

export class GatherServer {
  readonly #context: RingContext;
  readonly #keys: KeyTeller;

  constructor(context: RingContext, keys: KeyTeller) {
    this.#context = context;
    this.#keys = keys;
    context.port.onRequest(REQUEST_KIND.gather, ({ body }) => this.serve(body.slice()));
  }

  /**
   * Answers a gather request. Rejects with MALFORMED_REQUEST, or with NOT_HERE while this node does
   * not serve reads.
   */
  async serve(body: Uint8Array): Promise<Uint8Array> {
    const { port, store, runtime } = this.#context;
    const { topology } = port;
    const { request, view, version } = decodeGather(body, topology);
    if (port.isFenced) throw notHere("the target node is still copying its data");
    store.setNow(runtime.now());
    const isExact = version !== undefined;
    // Members switch to the new owners at different moments.
    const disagrees = () =>
      isExact && topology.moving !== undefined && version !== (port.version ?? 0);
    if (disagrees()) return new Uint8Array();
    const hasForeignKeys =
      isExact &&
      port.mayHoldForeignKeys === true &&
      port.sets.some((set) => view.tellerOf(set) !== topology.self);
    const response = await tell(
      this.#keys,
      request,
      new ToldKeys(port, view, topology.self, hasForeignKeys),
    );
    return disagrees() ? new Uint8Array() : response;
  }
}

/** Answers a request from one member's keys. Errors from `keys` are passed on. */
export async function tell(
  keys: KeyTeller,
  request: GatherRequest,
  told: ToldKeys,
): Promise<Uint8Array> {
  switch (request.kind) {
    case "count":
      return new FieldWriter().u64(BigInt(await keys.count(request.database, told))).done();
    case "scan": {
      const { next, keys: found } = await keys.scan(request, told);
      return new FieldWriter().u32(next).list(found).done();
    }
    case "random": {
      const key = await keys.random(request.database, told);
      return new FieldWriter().list(key === undefined ? [] : [key]).done();
    }
    case "missing":
      return new FieldWriter().list(await keys.missing(request)).done();
  }
}

/**
 * The keys in this node's embedded store. Long requests run in slices, so that other clients are
 * served in between.
 */
export class EmbeddedKeys implements KeyTeller {
  readonly #store: EmbeddedStore;
  readonly #slicer: Slicer;

  constructor(store: EmbeddedStore, slicer: Slicer) {
    this.#store = store;
    this.#slicer = slicer;
  }

  async count(number: number, told: ToldKeys): Promise<number> {
    const database = this.#database(number);
    if (told.all) return database.size;
    let count = 0;
    await this.#goThrough(database, { cursor: 0, steps: Number.POSITIVE_INFINITY }, (entry) => {
      if (told.has(database.keyView(entry))) count++;
      return true;
    });
    return count;
  }

  async scan(request: ScanRequest, told: ToldKeys): Promise<ScanStep> {
    const { database: number, cursor, count, type } = request;
    const pattern = request.pattern && new Glob(request.pattern);
    const database = this.#database(number);
    const keys: Uint8Array[] = [];
    let seen = 0;
    const walk = { cursor, steps: MIN_STEPS + 10 * count };
    const next = await this.#goThrough(database, walk, (entry) => {
      if (!told.has(database.keyView(entry))) return seen < count;
      seen++;
      const isWanted = type === undefined || database.type(entry) === type;
      if (isWanted && isMeant(pattern, () => database.keyView(entry)))
        keys.push(database.key(entry));
      return seen < count;
    });
    return { next, keys };
  }

  /**
   * Calls `look` for each entry from `cursor` onwards, for at most `steps` steps or until `look`
   * returns false at the end of a step. Returns the next cursor.
   */
  async #goThrough(
    database: Database,
    { cursor, steps }: { readonly cursor: number; readonly steps: number },
    look: (entry: Entry) => boolean,
  ): Promise<number> {
    let next = cursor;
    function* walk(): Steps {
      let isWanted = true;
      for (let done = 1; isWanted && done <= steps; done++) {
        const step = database.walk(next);
        for (const entry of step.entries) isWanted = look(entry);
        next = step.next;
        if (next === 0) return;
        if (done % STEPS_AT_ONCE === 0) yield;
      }
    }
    const work = walk();
    if (this.#slicer.run(work, () => false) === true) return next;
    while (!(await this.#slicer.next(work, () => false)));
    return next;
  }

  random(number: number, told: ToldKeys): Uint8Array | undefined {
    const database = this.#database(number);
    for (let draw = 0; draw < DRAWS; draw++) {
      const entry = database.random();
      if (entry === 0) return undefined;
      if (told.has(database.keyView(entry))) return database.key(entry);
    }
    return undefined;
  }

  missing({ database: number, keys, type }: MissingRequest): readonly Uint8Array[] {
    const database = this.#database(number);
    return keys.filter((key) => {
      const entry = database.peek(this.#store.place(key));
      return entry === 0 || (type !== undefined && database.type(entry) !== type);
    });
  }

  /** Returns a database by number. Throws NOT_HERE if it does not exist. */
  #database(number: number): Database {
    const database = this.#store.databases[number];
    if (database === undefined) throw notHere("the target node has no such database");
    return database;
  }
}
