/**
 * Generates random client commands. Every written value is unique. The first letter of a key gives
 * its role: r is a string register, h a hash of registers, c a counter, t a value that expires, and
 * x a value that is appended to.
 */
import type { Random } from "../random.ts";
import { padded } from "./padding.ts";

/** The command mix of a run, which is chosen once per run. */
export interface Workload {
  readonly registers: number;
  readonly hashes: number;
  readonly fields: number;
  /** Maximum length to which values are padded, in bytes. */
  readonly valueBytes: number;
  /** Maximum number of keys in a multi-key command. */
  readonly severalKeys: number;
  /** The relative frequency of each kind of command. */
  readonly weights: Readonly<Record<CommandKind, number>>;
}

export type CommandKind = keyof typeof KINDS;

/**
 * Generates a workload with a random number of keys and a random subset of the commands. If `only`
 * is given, exactly those commands are used.
 */
export function drawWorkload(random: Random, only?: readonly CommandKind[]): Workload {
  const weights = {} as Record<CommandKind, number>;
  const names = (Object.keys(KINDS) as CommandKind[]).filter((name) => name !== "flush");
  // A run that does one thing often finds bugs that a run with a little of everything misses.
  const isRare = random.between(0, 0.7);
  for (const name of names) weights[name] = random.chance(isRare) ? 0 : random.exponential(1);
  weights.set += 0.5;
  weights.get += 0.5;
  if (only !== undefined) for (const name of names) weights[name] = only.includes(name) ? 1 : 0;
  // Keep flushes rare, or nothing else would have time to go wrong.
  const flushes = only?.includes("flush") ?? random.fork("flush").chance(FLUSHING_RUNS);
  weights.flush = flushes ? sum(Object.values(weights)) / COMMANDS_A_FLUSH : 0;
  return {
    registers: random.pick([1, 2, 5, 20, 100]),
    hashes: random.pick([1, 2, 8]),
    fields: random.pick([1, 3, 10]),
    valueBytes: random.pick([0, 0, 100, 2000, 20_000]),
    severalKeys: random.pick([2, 3, 8]),
    weights,
  };
}

/** Generates the next command. `id` must be unique to the command. */
export function nextCommand(workload: Workload, random: Random, id: string): readonly string[] {
  const draw = new Draw(workload, random, id);
  const { weights } = workload;
  let all = 0;
  for (const name in weights) all += weights[name as CommandKind];
  let left = random.between(0, all);
  for (const name in weights) {
    left -= weights[name as CommandKind];
    if (left <= 0) return KINDS[name as CommandKind](draw).map(String);
  }
  return KINDS.get(draw).map(String);
}

class Draw {
  readonly #workload: Workload;
  readonly #random: Random;
  readonly #id: string;
  #values = 0;

  constructor(workload: Workload, random: Random, id: string) {
    this.#workload = workload;
    this.#random = random;
    this.#id = id;
  }

  get register(): string {
    return `r${this.#random.below(this.#workload.registers)}`;
  }

  /** A random set of distinct registers. */
  get registers(): string[] {
    const count = 1 + this.#random.below(this.#workload.severalKeys);
    return [...new Set(Array.from({ length: count }, () => this.register))];
  }

  get hash(): string {
    return `h${this.#random.below(this.#workload.hashes)}`;
  }

  get field(): string {
    return `f${this.#random.below(this.#workload.fields)}`;
  }

  get fields(): string[] {
    return [...new Set([this.field, this.field])];
  }

  get counter(): string {
    return `c${this.#random.below(this.#workload.hashes)}`;
  }

  get expiring(): string {
    return `t${this.#random.below(this.#workload.registers)}`;
  }

  get appended(): string {
    return `x${this.#random.below(this.#workload.hashes)}`;
  }

  get value(): string {
    return this.#valueOf(Number.POSITIVE_INFINITY);
  }

  /**
   * A short value for APPEND. The target grows throughout the run, and each change replicates the
   * whole value.
   */
  get suffix(): string {
    return this.#valueOf(MOST_SUFFIX_BYTES);
  }

  #valueOf(mostBytes: number): string {
    const name = `${this.#id}.${this.#values++}`;
    const bytes = Math.min(mostBytes, this.#random.below(this.#workload.valueBytes + 1));
    return padded(name, bytes);
  }

  get milliseconds(): number {
    return 1 + Math.floor(this.#random.exponential(2000));
  }

  get small(): number {
    return this.#random.below(10);
  }
}

const MOST_SUFFIX_BYTES = 100;
/** The fraction of runs that use FLUSHALL, and the number of other commands per flush. */
const FLUSHING_RUNS = 0.25;
const COMMANDS_A_FLUSH = 100;

type Maker = (draw: Draw) => (string | number)[];

const KINDS = {
  set: (draw) => ["SET", draw.register, draw.value],
  setIfMissing: (draw) => ["SET", draw.register, draw.value, "NX"],
  getset: (draw) => ["GETSET", draw.register, draw.value],
  get: (draw) => ["GET", draw.register],
  delete: (draw) => ["DEL", draw.register],
  unlinkSeveral: (draw) => ["UNLINK", ...draw.registers],
  mget: (draw) => ["MGET", ...draw.registers],
  mset: (draw) => ["MSET", ...draw.registers.flatMap((key) => [key, draw.value])],
  exists: (draw) => ["EXISTS", draw.register],
  existsSeveral: (draw) => ["EXISTS", ...draw.registers],
  hset: (draw) => ["HSET", draw.hash, ...draw.fields.flatMap((field) => [field, draw.value])],
  hget: (draw) => ["HGET", draw.hash, draw.field],
  hmget: (draw) => ["HMGET", draw.hash, ...draw.fields],
  hgetall: (draw) => ["HGETALL", draw.hash],
  hdel: (draw) => ["HDEL", draw.hash, ...draw.fields],
  deleteHash: (draw) => ["DEL", draw.hash],
  incr: (draw) => ["INCR", draw.counter],
  incrby: (draw) => ["INCRBY", draw.counter, draw.small],
  getCounter: (draw) => ["GET", draw.counter],
  append: (draw) => ["APPEND", draw.appended, draw.suffix],
  getAppended: (draw) => ["GET", draw.appended],
  setExpiring: (draw) => ["SET", draw.expiring, draw.value, "PX", draw.milliseconds],
  setLasting: (draw) => ["SET", draw.expiring, draw.value],
  expire: (draw) => ["PEXPIRE", draw.expiring, draw.milliseconds],
  persist: (draw) => ["PERSIST", draw.expiring],
  ttl: (draw) => ["PTTL", draw.expiring],
  getExpiring: (draw) => ["GET", draw.expiring],
  deleteExpiring: (draw) => ["DEL", draw.expiring],
  echo: (draw) => ["ECHO", draw.value],
  ping: () => ["PING"],
  flush: () => ["FLUSHALL"],
} as const satisfies Readonly<Record<string, Maker>>;

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
