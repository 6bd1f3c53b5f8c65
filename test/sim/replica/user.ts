/** An application instance with a replica. It reads, writes and passes tokens to the others. */
import { RingletError } from "../../../src/base/errors.ts";
import { decodeUtf8 } from "../../../src/base/utf8.ts";
import type { Commands } from "../../../src/client/transaction.ts";
import { START_MS } from "../../../src/sim/process.ts";
import type { Random } from "../../../src/sim/random.ts";
import type { ReplicaChecker } from "../checkers/replica.ts";
import { unsignedTicket } from "../unsigned-tickets.ts";
import type { Application, ReplicaScene } from "./scene.ts";

export const PREFIX = "r:";
/** Each of these reads returns the number of writes. */
const COUNTERS: Commands = [
  ["GET", "r:string"],
  ["HGET", "r:hash", "count"],
  ["ZSCORE", "r:sorted", "count"],
  ["LLEN", "r:list"],
  ["XLEN", "r:stream"],
];
/** Each of these reads returns the time at which it was written, until that write expires. */
const LEASES: Commands = [
  ["GET", "r:lease"],
  ["HGET", "r:leases", "field"],
];
const LEASE_MS = 150;
/** The database's time may run 5% slow, and the members may differ by this many ms. */
const LEASE_MARGIN_MS = 50;
const TICKET_MS = 4000;
/** Each write creates one of these keys and deletes another. */
export const ROTATING = Array.from({ length: 16 }, (_, at) => `r:rotating:${at}`);
export const ALL_READS: Commands = [...COUNTERS, ["MGET", ...ROTATING]];

export interface UserParts {
  readonly scene: ReplicaScene;
  readonly checker: ReplicaChecker;
  readonly maxStaleMs: number;
  /** When each lease was acknowledged, by its value. */
  readonly leases: Map<string, number>;
}

export class User {
  readonly name: string;
  readonly app: Application;
  /** The number of resets that the replica has reported, and the number that it must reach. */
  resets = 0;
  dueResets = 0;
  /** While this is true, new tickets do not cover the prefix. */
  isRevoked = false;
  /** True if the user only reads the counters, so that no remote call delays its barriers. */
  readonly #isReader: boolean;
  readonly #parts: UserParts;
  readonly #random: Random;
  /** When the last ticket that covers the prefix expires, in simulated ms. */
  #allowedUntilMs = 0;

  constructor(parts: UserParts, name: string, first: number, isReader: boolean) {
    this.#isReader = isReader;
    const { scene, checker, maxStaleMs } = parts;
    this.name = name;
    this.#parts = parts;
    this.#random = scene.world.random.fork(`user ${name}`);
    const replica = { prefixes: [PREFIX], maxStaleMs };
    this.app = scene.application(name, { replica, first, password: () => this.#ticket() });
    const { db } = this.app;
    db.replica.onReset(() => this.resets++);
    db.subscribe("written").onMessage(({ message }) => {
      const [value, calledMs] = decodeUtf8(message).split(" ").map(Number);
      checker.saw(name, "message", value!, calledMs!);
      this.look();
    });
  }

  /** Starts one action, without waiting for its end. */
  act(others: readonly User[]): void {
    if (this.app.process.isPaused) return;
    const choice = this.#isReader ? 20 : this.#random.below(20);
    if (choice < 3) this.write(this.#random.pick(others));
    else if (choice < 5) this.#run(this.#readOutside());
    else if (choice < 6) this.#run(this.#lease());
    else this.look();
  }

  /** Raises the counters, and reports that to `next` with a token, or to all with a message. */
  write(next: User, padding = ""): void {
    this.#run(this.#write(next, padding));
  }

  /** Reads all counters and leases in one turn. */
  look(): void {
    const { checker, scene, maxStaleMs, leases } = this.#parts;
    const { db } = this.app;
    const atMs = scene.world.nowMs;
    const check = checker.localReads(this.name);
    const read = (command: Commands[number]) => {
      const before = db.replica.localReads;
      const reply = db.execute<string | number | null>(command);
      this.#run(reply);
      return { reply, isLocal: db.replica.localReads !== before };
    };
    const counters = COUNTERS.map(read);
    for (const { reply } of counters) {
      this.#run(reply.then((value) => checker.saw(this.name, "past", Number(value), atMs)));
    }
    const local = counters.filter(({ isLocal }) => isLocal).map(({ reply }) => reply);
    if (local.length === 0) return;
    scene.world.sometimes.hit("a read is local");
    this.#run(Promise.all(local).then((values) => check(values.map(Number))));
    if (atMs > this.#allowedUntilMs + maxStaleMs) {
      checker.report("rights", `${this.name} read locally without a ticket at ${atMs} ms`);
    }
    for (const { reply, isLocal } of this.#isReader ? [] : LEASES.map(read)) {
      const checkLease = (value: unknown) => {
        const endMs = (leases.get(String(value)) ?? atMs) + LEASE_MS + LEASE_MARGIN_MS;
        if (atMs > endMs) checker.report("expiry", `${this.name} read ${value} at ${atMs} ms`);
      };
      if (isLocal) this.#run(reply.then(checkLease));
      else scene.world.sometimes.hit("a read of a key that may have expired is remote");
    }
  }

  async #write(next: User, padding: string): Promise<void> {
    const { checker, scene } = this.#parts;
    const { db } = this.app;
    const calledMs = scene.world.nowMs;
    // A large value between the counters divides their commit into parts.
    const large = padding === "" ? [] : [0, 1, 2].map((at) => ["SET", `r:large:${at}`, padding]);
    const [count] = await db.transaction([
      ["INCR", "r:string"],
      ...large,
      ["HINCRBY", "r:hash", "count", 1],
      ["ZINCRBY", "r:sorted", 1, "count"],
      ["RPUSH", "r:list", calledMs],
      ["XADD", "r:stream", "*", "at", calledMs],
      ["SET", this.#random.pick(ROTATING), calledMs],
      ["DEL", this.#random.pick(ROTATING)],
      ["INCR", "outside"],
    ]);
    if (typeof count !== "number") throw new Error(`INCR returned ${count}`);
    checker.acknowledged(count, calledMs);
    checker.saw(this.name, "own", count, calledMs);
    this.look();
    if (this.#random.chance(0.3)) await db.execute(["PUBLISH", "written", `${count} ${calledMs}`]);
    else if (!next.app.process.isPaused) await next.#sync(this);
  }

  async #sync(from: User): Promise<void> {
    const { checker, scene } = this.#parts;
    const [value, calledMs] = [checker.highest(from.name), scene.world.nowMs];
    await this.app.db.replica.sync(from.app.db.replica.token);
    checker.saw(this.name, "token", value, calledMs);
    this.look();
  }

  /** Reads the counter that is not under the prefix. */
  async #readOutside(): Promise<void> {
    const calledMs = this.#parts.scene.world.nowMs;
    // A transaction with `watch` uses a connection of its own.
    const { db } = this.app;
    const [value] = this.#random.chance(0.3)
      ? await db.transaction(() => [["GET", "outside"]], { watch: "watched" })
      : [await db.get("outside")];
    this.#parts.checker.saw(this.name, "past", Number(value ?? 0), calledMs);
    this.look();
  }

  async #lease(): Promise<void> {
    const { scene, leases } = this.#parts;
    const value = `the lease of ${scene.world.nowMs} ms`;
    await this.app.db.transaction([
      ["SET", "r:lease", value, "PX", LEASE_MS],
      ["HSET", "r:leases", "permanent", 1],
      ["HSETEX", "r:leases", "PX", LEASE_MS, "FIELDS", 1, "field", value],
    ]);
    leases.set(value, scene.world.nowMs);
  }

  /** Calls may fail during a fault, but only with a RingletError. */
  #run(call: Promise<unknown>): void {
    call.catch((error) => {
      if (!(error instanceof RingletError)) this.#parts.checker.report("errors", String(error));
    });
  }

  #ticket(): string {
    const endMs = Math.floor(this.#parts.scene.world.nowMs) + TICKET_MS;
    if (!this.isRevoked) this.#allowedUntilMs = endMs;
    const keys = ["outside", "watched", "written", ...(this.isRevoked ? [] : [`${PREFIX}*`])];
    const grant = { read: keys, write: keys };
    return unsignedTicket(this.name, grant, START_MS + endMs);
  }
}
