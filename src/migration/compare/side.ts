// One side of a comparison: a server or cluster, with a connection to each part that has its own keys.

import { bytesOf, errorOf, numberOf } from "../../native-snapshot/commands/reply-values.ts";
import { unshifted } from "../replication/expiry-shift.ts";
import type { SideName } from "./findings.ts";
import { type KeyState, MISSING } from "./key-state.ts";
import type { FieldTime } from "./part-reader.ts";
import { CompareError, type Server } from "./server.ts";
import { type ReadOptions, StateReader } from "./state-reader.ts";

/** The distribution of a compared server's keys. Any member of a Ringlet cluster serves all keys. */
export interface Division {
  readonly servers: readonly Server[];
  /** Resolves to the index in `servers` for each key. Undefined if there is only one server. */
  readonly ownersOf?: (keys: readonly Uint8Array[]) => Promise<readonly number[]>;
  /** True if clients can store a key on a server that does not own it. */
  readonly mayHaveStrays?: boolean;
  /** Rejects with CompareError if keys have changed their owners, so that a scan could miss them. */
  readonly requireUnmoved?: () => Promise<void>;
}

const SCAN_COUNT = 1000;
/** Enough names to reach every set of replicas in a ring of a few dozen members. */
const PROBE_KEYS = Array.from({ length: 256 }, (_, at) => `ringlet:probe:${at}`);

/** All methods reject with CompareError. */
export class Side {
  readonly name: SideName;
  /** The address that the user gave, without credentials. */
  readonly at: string;
  readonly servers: readonly Server[];
  /** True for the target of a migration that shifts expiry times. read() then returns the real times. */
  isShifted = false;
  /** The number of databases that the user may select, if the caller knows it. */
  databases = Number.POSITIVE_INFINITY;
  readonly #division: Division;
  readonly #readers: readonly StateReader[];
  #hasDatabase = true;

  constructor(name: SideName, at: string, division: Division) {
    this.name = name;
    this.at = at;
    this.servers = division.servers;
    this.#division = division;
    this.#readers = this.servers.map((server) => new StateReader(server));
  }

  /** False if the side lacks the selected database, which then counts as empty. */
  get hasDatabase(): boolean {
    return this.#hasDatabase;
  }

  /** True if the side stores and reports the flags of memcached items. */
  get storesFlags(): boolean {
    return this.servers.length === 1 && this.servers[0]!.storesFlags;
  }

  /** The time of the server whose clock is furthest ahead, in ms since the epoch. */
  get now(): number {
    return Math.max(...this.servers.map(({ now }) => now));
  }

  /** Converts the stored expiry of a hash field to the real time, if they differ. */
  get fieldTime(): FieldTime | undefined {
    return this.isShifted ? (time) => unshifted(time, true) : undefined;
  }

  isSameAs(other: Side): boolean {
    const identities = new Set(this.servers.flatMap((server) => server.identities));
    const isShared = (server: Server) => server.identities.some((one) => identities.has(one));
    return this.at === other.at || other.servers.some(isShared);
  }

  /** Resolves to the refusal if the database exists, but cannot be selected. */
  async select(database: number): Promise<string | undefined> {
    const select = (server: Server) => database < this.databases && server.select(database);
    const results = await Promise.all(this.servers.map(select));
    this.#hasDatabase = results.every((result) => result === true);
    if (!this.#hasDatabase && results.includes(true) && results.includes(false)) {
      return `only some servers of ${this.name} have database ${database}`;
    }
    return results.find((result) => typeof result === "string");
  }

  /** Resolves to the number of keys in the selected database, or to 0 if DBSIZE is refused. */
  async countKeys(): Promise<number> {
    if (!this.#hasDatabase) return 0;
    const sizes = await Promise.all(this.servers.map((server) => server.ask("DBSIZE")));
    return sizes.reduce((sum, size) => sum + numberOf(size), 0);
  }

  /** Yields the keys of the selected database, some of them twice. */
  async *scan(pattern?: string): AsyncGenerator<Uint8Array[]> {
    if (!this.#hasDatabase) return;
    for (const server of this.servers) {
      for await (const keys of server.scan(SCAN_COUNT, pattern)) yield keys.map(bytesOf);
    }
    await Promise.all(this.servers.map(requireQuorums));
  }

  /** Resolves to the server that owns each key. */
  async serversOf(keys: readonly Uint8Array[]): Promise<Server[]> {
    const owners = await this.#division.ownersOf?.(keys);
    return keys.map((_, at) => this.servers[owners?.[at] ?? 0]!);
  }

  async read(keys: readonly Uint8Array[], options: ReadOptions): Promise<KeyState[]> {
    if (!this.isShifted) return this.#read(keys, options);
    return (await this.#read(keys, { ...options, fieldTime: this.fieldTime })).map((state) =>
      state.expiry === 0 ? state : { ...state, expiry: unshifted(state.expiry) },
    );
  }

  async #read(keys: readonly Uint8Array[], options: ReadOptions): Promise<KeyState[]> {
    const { ownersOf, mayHaveStrays } = this.#division;
    if (!this.#hasDatabase) return keys.map(() => MISSING);
    if (ownersOf === undefined) return await this.#readers[0]!.read(keys, options);
    const owners = await ownersOf(keys);
    const states = keys.map(() => MISSING);
    const readAt = async (reader: StateReader, isWanted: (at: number) => boolean) => {
      const positions = [...keys.keys()].filter(isWanted);
      const found = await reader.read(
        positions.map((at) => keys[at]!),
        options,
      );
      for (const [index, at] of positions.entries()) states[at] = found[index]!;
    };
    await Promise.all(this.#readers.map((one, owner) => readAt(one, (at) => owners[at] === owner)));
    if (!mayHaveStrays) return states;
    // As in an export, a key on the wrong shard counts unless the right shard has one too.
    for (const reader of this.#readers) await readAt(reader, (at) => states[at] === MISSING);
    return states;
  }

  /** See StateReader.readExpiries(). In a Redis Cluster, it reads only the first primary. */
  readExpiries(keys: readonly Uint8Array[]): Promise<(KeyState | undefined)[]> {
    return this.#readers[0]!.readExpiries(keys);
  }

  /** Rejects if a scan in the last `elapsedMs` may have missed keys. */
  async requireWholeScans(elapsedMs: () => number): Promise<void> {
    await this.#division.requireUnmoved?.();
    for (const server of this.servers.filter(({ isRinglet }) => isRinglet)) {
      const age = await server.ask("RINGLET", "INCOMPLETE");
      if (age.type !== "integer" || numberOf(age) > elapsedMs()) continue;
      throw new CompareError(
        `all reachable replicas of some keys of ${this.name} lack writes that they could not store. Start the members that are down, or give a full member more memory or disk space`,
      );
    }
  }
}

/**
 * A ring answers SCAN from one replica, even from one that is cut off and has missed writes. A
 * read at a quorum fails there.
 */
async function requireQuorums(server: Server): Promise<void> {
  if (!server.isRinglet || server.info.get("ring_enabled") === "0") return;
  const ring = await server.readInfo("ring");
  const members = ring.get("members");
  const isWhole = ring.get("members_up") === members && ring.get("members_readable") === members;
  if (members !== undefined && isWhole) return;
  const replies = await server.pipeline(PROBE_KEYS.map((key) => ["TYPE", key]));
  const error = replies.map(errorOf).find(Boolean);
  if (error !== undefined) throw new CompareError(server.refusal("TYPE", error));
}
