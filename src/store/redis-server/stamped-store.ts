/**
 * A Redis or Valkey server as the store of a member of a ring: every write has a stamp, kept in a
 * side record of the key, and the newer stamp wins. What a command changes is told as whole values:
 * a string as it is, any other type as DUMP has it.
 */
import type { RingletError } from "../../base/errors.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { FRAME_FLAG, type WriteFrame } from "../../link/frame.ts";
import type { Backend } from "../backend/backend.ts";
import type { BackendConnection } from "../backend/connection.ts";
import { BackendError } from "../backend/failure.ts";
import type { ServerHealth } from "../backend/server-health.ts";
import { ServerRefusal, troubleIn } from "../backend/server-trouble.ts";
import type { Applied } from "../replication/apply.ts";
import type { Effect } from "../replication/effect.ts";
import { compareStamps, NEWEST, type Stamp, stampFrom, timeOf } from "../replication/stamp.ts";
import { hasChanged, versionOfMissing } from "../replication/versions.ts";
import { applyInTurn } from "./apply-in-turn.ts";
import { type HeldFloor, type RunScript, raiseFloor, readFloor } from "./floor.ts";
import { bytesOf, effectOf, type StampedCommand, stampOf } from "./script-answers.ts";
import { type ScriptName, SIDE_DATABASE } from "./scripts.ts";
import { isLong, type MayRun, ServerConnections } from "./server-connections.ts";
import { ask, itemsOf, type ServerScripts, textOf } from "./server-scripts.ts";
import { isFull, isRefusedForMemory, type StampedReplies, StampedRuns } from "./stamped-runs.ts";

export interface StampedStoreParts {
  readonly backend: Backend;
  readonly scripts: ServerScripts;
  readonly health: ServerHealth;
  /** This node's place in stamps. */
  readonly node: number;
  /** A stamp newer than every one that was minted or seen here. */
  readonly mint: () => bigint;
  /** Takes note of a stamp: whether it is not too far ahead of the clock. */
  readonly observe: (stamp: bigint) => boolean;
}

/** What the server holds of a key. */
export interface HeldKey {
  /** OLDEST: nothing. */
  readonly stamp: Stamp;
  /** All of it, where it is newer than what the asker holds. */
  readonly effect: Effect | undefined;
}

/** What became of a write, and what the server held before it. */
export interface ApplyOutcome {
  readonly outcome: Exclude<Applied, "merged" | "noMemory">;
  readonly held: Stamp;
}

/** What has come of a command: its reply, and what it changed. */
export interface StampedRun {
  readonly result: Uint8Array;
  readonly effects: readonly Effect[];
}

/** A key that a client watches, and what versions() said of it. */
export interface WatchedVersion {
  readonly key: Uint8Array;
  readonly version: string;
}

/** The same of a transaction; undefined: a watched key has changed, and nothing was run. */
export interface StampedTransaction {
  readonly result: readonly Uint8Array[] | undefined;
  readonly effects: readonly Effect[];
}

/** A value as another server has told it: what TAKE answers. */
export interface TakenValue {
  readonly state: string;
  readonly kind: string;
  readonly value: Uint8Array;
  /** The ms that it has left, 0 for ever. */
  readonly left: string;
}

/** What the store has seen since the node began. */
export class StampedCounters {
  /** Values that were not written through the ring, and got a stamp when they were found. */
  foundUnstamped = 0;
  /** Values that were taken over from Dynomite nodes. */
  adopted = 0;
  /** Reads and writes of other nodes, and of this one, that the server did not do. */
  failures = 0;
}

/** A step through the keys of a database: 0 ends it. */
export interface WalkStep {
  readonly next: number;
  readonly keys: readonly Uint8Array[];
}

export class StampedStore {
  readonly counters = new StampedCounters();
  readonly #parts: StampedStoreParts;
  readonly #connections: ServerConnections;
  readonly #runs: StampedRuns;

  constructor(parts: StampedStoreParts) {
    this.#parts = parts;
    this.#connections = new ServerConnections(parts.backend);
    this.#runs = new StampedRuns({ ...parts, connections: this.#connections });
  }

  /** Whether the server answers what reads. */
  get isUp(): boolean {
    const { backend, health } = this.#parts;
    return backend.isUp && health.trouble?.answersReads !== false;
  }

  /**
   * Why the server refuses commands, its code word first; undefined: it does not, as far as is
   * known.
   */
  get trouble(): string | undefined {
    return this.#parts.health.trouble?.says;
  }

  /** Takes note of what the server has not done. */
  failed(error: RingletError): void {
    this.counters.failures++;
    if (error instanceof ServerRefusal) this.#parts.health.heard(error.message);
  }

  /** The server has refused something, or does all again. */
  troubleChanged(): void {
    if (!isFull(this.trouble ?? "")) this.#connections.spread();
  }

  /** Takes note of a stamp: what is written from now on is newer. */
  observe(stamp: bigint): void {
    this.#parts.observe(stamp);
  }

  /** What is held of a key; its value where that is newer than `than`. */
  async read(key: Uint8Array, than: Stamp, mayRun?: MayRun): Promise<HeldKey> {
    const connection = await this.#connections.take(2, mayRun);
    const items = await this.#run("read", key, [than.ms, than.tail], connection);
    const [, , isFound, kind, expiry, value] = items;
    this.#noteFound(isFound!);
    const stamp = stampOf(items);
    this.#parts.observe(timeOf(stamp));
    const isNewer = compareStamps(stamp, than) > 0;
    const effect = isNewer
      ? effectOf(key, stamp, textOf(kind!), textOf(expiry!), value)
      : undefined;
    return { stamp, effect };
  }

  /**
   * Applies what another node has written, where it is newer. A full server takes it where it
   * weighs no more than what it replaces and `freed`.
   */
  async apply(write: WriteFrame, freed = 0): Promise<ApplyOutcome> {
    return this.#apply("apply", write).catch((error: unknown) => {
      if (!isRefusedForMemory(error)) throw error;
      return this.#apply("applyFull", write, freed);
    });
  }

  /** The same with writes that count together: what some of them free others may take. */
  async applyAll(writes: readonly WriteFrame[]): Promise<readonly ApplyOutcome[]> {
    if (writes.length === 1) return [await this.apply(writes[0]!)];
    // What a full server refuses it has not done: what it is to let go of comes behind, so that it
    // can be weighed.
    const kept = writes.filter((write) => !isTombstone(write));
    const first = await Promise.allSettled(kept.map((write) => this.#apply("apply", write)));
    const failed = first.find((one) => one.status === "rejected");
    if (failed === undefined) {
      const applied = new Map(
        first.flatMap((one, i) => (one.status === "fulfilled" ? [[kept[i]!, one.value]] : [])),
      );
      return Promise.all(writes.map((write) => applied.get(write) ?? this.apply(write)));
    }
    if (!isRefusedForMemory(failed.reason)) throw failed.reason;
    return applyInTurn(writes, {
      apply: (write, freed) => this.apply(write, freed),
      weigh: (key) => this.#weigh(key),
    });
  }

  async #apply(
    script: "apply" | "applyFull",
    write: WriteFrame,
    freed?: number,
  ): Promise<ApplyOutcome> {
    const { key, value, flags, expiry } = write;
    const stamp = stampFrom(write.stamp, write.node);
    if (!this.#parts.observe(write.stamp)) return { outcome: "refused", held: stamp };
    const kind = isTombstone(write) ? "t" : (flags & FRAME_FLAG.object) !== 0 ? "d" : "s";
    const args = [stamp.ms, stamp.tail, kind, String(expiry), value];
    const items = await this.#run(script, key, freed === undefined ? args : [...args, freed]);
    this.#noteFound(items[2]!);
    return { outcome: textOf(items[3]!) as ApplyOutcome["outcome"], held: stampOf(items) };
  }

  async #weigh(key: Uint8Array): Promise<number> {
    const connection = await this.#connections.take();
    const [weight] = await this.#parts.scripts.run(connection, "weigh", [key], []);
    return Number(textOf(weight!));
  }

  /** A stamp newer than every one that was minted or seen here. */
  newStamp(): bigint {
    return BigInt.asUintN(64, this.#parts.mint());
  }

  /**
   * Runs a command that only reads, or is about no keys; its reply as the protocol has it. Rejects
   * with ServerRefusal where the server has not, because of how it is.
   */
  async query(args: readonly Uint8Array[], protocol?: 2 | 3, mayRun?: MayRun): Promise<Uint8Array> {
    const { codec } = this.#parts.backend;
    const run = (connection: BackendConnection) => ask(connection, [codec.writeRequest(args)]);
    const reply = isLong(args)
      ? await this.#connections.alone(args, protocol ?? 2, mayRun, run)
      : await run(await this.#connections.take(protocol, mayRun));
    const trouble = troubleIn(reply);
    if (trouble === undefined || !(await this.#runs.isTrouble(args, trouble))) return reply;
    throw new ServerRefusal(trouble);
  }

  /** Runs one behind all that was begun so before; its reply is the server's, whatever it says. */
  async inOrder(args: readonly Uint8Array[]): Promise<Uint8Array> {
    const { codec } = this.#parts.backend;
    return ask(await this.#connections.takeFirst(), [codec.writeRequest(args)]);
  }

  /** The same over a connection of its own, while another command may keep the server busy. */
  async aside(args: readonly Uint8Array[]): Promise<Uint8Array> {
    const { backend } = this.#parts;
    return backend.aside((connection) => ask(connection, [backend.codec.writeRequest(args)]));
  }

  /**
   * Runs a command and stamps what it has changed, at once. Rejects with ServerRefusal where the
   * server has not.
   */
  async write(command: StampedCommand, protocol: 2 | 3 = 2, mayRun?: MayRun): Promise<StampedRun> {
    const { reply, effects } = await this.#runs.one(command, protocol, mayRun);
    return { result: this.#parts.backend.codec.writeReply(reply, protocol), effects };
  }

  /**
   * The same with several commands, if no watched key has changed. Rejects with ServerRefusal, too,
   * and RingletError TRANSACTION_REFUSED: the server takes one of them not, and has run none.
   */
  async transaction(
    commands: readonly StampedCommand[],
    watched: readonly WatchedVersion[],
    protocol: 2 | 3,
    mayRun: MayRun,
  ): Promise<StampedTransaction> {
    const { codec } = this.#parts.backend;
    const { replies, effects } = await this.#runWatched(commands, watched, protocol, mayRun);
    return { result: replies?.map((reply) => codec.writeReply(reply, protocol)), effects };
  }

  async #runWatched(
    commands: readonly StampedCommand[],
    watched: readonly WatchedVersion[],
    protocol: 2 | 3,
    mayRun: MayRun,
  ): Promise<StampedReplies> {
    const long = commands.flatMap(({ args }) => args).filter((one) => isLong([one]));
    if (watched.length === 0) {
      const run = (connection: BackendConnection) => this.#runs.several(connection, commands);
      if (long.length !== 0) return this.#connections.alone(long, protocol, mayRun, run);
      return run(await this.#connections.take(protocol, mayRun));
    }
    const { backend } = this.#parts;
    // The server looks after the keys of a connection, so this one belongs to nobody else
    // meanwhile.
    const own = backend.takeIdle(protocol, 0) ?? (await backend.open(protocol, 0));
    const { connection } = own;
    try {
      mayRun();
      const keys = watched.map(({ key }) => key);
      await ask(connection, [backend.codec.writeRequest(["WATCH", ...keys])]);
      const versions = await this.versions(keys, connection);
      const isAsItWas = !watched.some(({ version }, i) => hasChanged(version, versions[i]!));
      const outcome = isAsItWas
        ? await this.#runs.several(connection, commands)
        : { replies: undefined, effects: [] };
      if (!isAsItWas) await ask(connection, [backend.codec.writeRequest(["UNWATCH"])]);
      backend.giveBack(own);
      return outcome;
    } catch (error) {
      connection.close(new BackendError("BACKEND_LOST", "a transaction has failed on it"));
      throw error;
    }
  }

  /** What WATCH remembers of keys (replication/versions.ts). */
  versions(
    keys: readonly Uint8Array[],
    connection?: BackendConnection,
  ): Promise<readonly string[]> {
    return Promise.all(
      keys.map(async (key) => {
        const than = [NEWEST.ms, NEWEST.tail];
        const [ms, tail, isFound, kind] = await this.#run("read", key, than, connection);
        this.#noteFound(isFound!);
        if (textOf(kind!) === "v") return `${textOf(ms!)} ${textOf(tail!)}`;
        return versionOfMissing({ ms: Number(textOf(ms!)), tail: Number(textOf(tail!)) });
      }),
    );
  }

  /** A step through the keys of clients, or through the side records. */
  async walk(database: "keys" | "side", cursor: number, count: number): Promise<WalkStep> {
    const number = database === "keys" ? 0 : SIDE_DATABASE;
    const connection = await this.#connections.take();
    const [next, keys] = await this.#parts.scripts.run(
      connection,
      "walk",
      [],
      [number, cursor, count],
    );
    return {
      next: Number(textOf(next!)),
      keys: itemsOf(keys!).map((key) => bytesOf(key)),
    };
  }

  /**
   * What the server holds of keys, in words that are the same on every server that holds the same.
   */
  async states(keys: readonly Uint8Array[]): Promise<readonly string[]> {
    const connection = await this.#connections.take();
    return (await this.#parts.scripts.run(connection, "states", keys, [])).map(textOf);
  }

  /**
   * Takes over what another server holds, with a stamp of now, where a key still has the state
   * `expected`, and no stamp of the ring or `evenStamped`: whether it did.
   */
  async adopt(
    key: Uint8Array,
    expected: string,
    { kind, value, left }: TakenValue,
    evenStamped: boolean,
  ): Promise<boolean> {
    const args = [expected, kind, value, left, evenStamped ? 1 : 0];
    const [done] = await this.#run("adopt", key, args);
    const isDone = textOf(done!) === "1";
    if (isDone) this.counters.adopted++;
    return isDone;
  }

  /** The stamp at and below which the server has nothing. */
  floor(): Promise<HeldFloor> {
    return readFloor(this.#runWide);
  }

  /** Has the server let go of all at or below a stamp, which may take long. */
  raiseFloor(floor: Stamp): Promise<void> {
    return raiseFloor(this.#runWide, floor);
  }

  readonly #runWide: RunScript = async (name, args) => {
    const connection = await this.#connections.take();
    const run = (script: ScriptName) => this.#parts.scripts.run(connection, script, [], args);
    return run(name).catch((error: unknown) => {
      if (name !== "floor" || !isRefusedForMemory(error)) throw error;
      return run("floorFull");
    });
  };

  /** Runs a script on a key; without `connection` over one that clients share. */
  async #run(
    name: "read" | "apply" | "applyFull" | "adopt",
    key: Uint8Array,
    args: readonly (Uint8Array | string | number)[],
    connection?: BackendConnection,
  ): Promise<readonly RespValue[]> {
    const { scripts, node } = this.#parts;
    const found = stampFrom(this.newStamp(), node);
    const run = (through: BackendConnection) =>
      scripts.run(through, name, [key], [found.ms, found.tail, node, ...args]);
    if (isLong(args)) return this.#connections.alone(args, 2, undefined, run);
    return run(connection ?? (await this.#connections.take()));
  }

  #noteFound(isFound: RespValue): void {
    if (textOf(isFound) === "1") this.counters.foundUnstamped++;
  }
}

const isTombstone = ({ flags }: WriteFrame): boolean => (flags & FRAME_FLAG.tombstone) !== 0;
