/** Checks that merging is commutative, associative and idempotent, for random races on one key. */

import { fromLatin1 } from "../../../src/base/latin1.ts";
import { recordFrames } from "../../../src/store/replication/record-frames.ts";
import { RandomSource } from "./random-source.ts";
import { Replica } from "./replica.ts";
import { START_MS } from "./store-under-test.ts";

/** K stands for the key, N for the number of the step, and T for a time that is never reached. */
const FAMILIES = [
  ["set K vN", "set K N pxat T", "incrby K N", "getex K pxat T"],
  ["pfadd K N", "del s; pfadd s N; copy s K replace"],
  ["hset K f N", "hset K g vN", "hdel K f", "hpexpireat K T fields 2 f g", "hpersist K fields 1 f"],
  ["hincrby K f N", "hpexpireat K T fields 1 f", "hsetex K pxat T fields 1 f N"],
  ["sadd K m", "srem K m", "rpush K N", "lpop K"],
  ["zincrby K N m", "zadd K N m", "zrem K m"],
  ["xadd K N-1 f v", "json.set K $ N"],
  ["rename K s; rename s K", "flushdb"],
];
const ALWAYS = ["del K", "pexpireat K T", "persist K"];
const STEPS = 14;

export class MergeLaws {
  readonly #replicas = Array.from({ length: 6 }, (_, node) => new Replica(node));
  #now = START_MS;

  /**
   * Races three writers, which pass on effects and merged states. Then all replicas get all effects,
   * each in another order. Returns the history if their states differ, or if a repair changes them.
   */
  violation(seed: number): string | undefined {
    const random = new RandomSource(seed);
    const key = `k${seed}`;
    const lines = [...ALWAYS, ...[1, 2, 3].flatMap(() => random.pick(FAMILIES))];
    const effects: Uint8Array[] = [];
    const history = [`seed ${seed}`];
    const stateFrames = ({ store }: Replica) => [...recordFrames(store, 0, fromLatin1(key), 1)];
    for (let step = 1; step <= STEPS; step++) {
      const [writer, receiver] = [random.below(3), random.below(5)];
      const line = random
        .pick(lines)
        .replaceAll("K", key)
        .replaceAll("N", `${step}`)
        .replaceAll("T", `${2 * START_MS + step}`);
      const frames = this.#run(this.#replicas[writer]!, line);
      effects.push(...frames);
      const isWhole = random.chance(0.5);
      for (const frame of isWhole ? stateFrames(this.#replicas[writer]!) : frames)
        this.#replicas[receiver]!.apply(frame);
      history.push(`${writer}: ${line} (${isWhole ? "state" : "effect"} to ${receiver})`);
    }
    for (const replica of this.#replicas) {
      const waiting = [...effects];
      while (waiting.length > 0) replica.apply(waiting.splice(random.below(waiting.length), 1)[0]!);
    }
    const states = this.#replicas.map((replica) => replica.state(key));
    const [first] = this.#replicas as [Replica];
    for (const frame of [...this.#replicas.flatMap(stateFrames), ...effects]) first.apply(frame);
    states.push(first.state(key));
    return new Set(states).size === 1 ? undefined : [...history, ...states].join("\n");
  }

  /** Runs commands as an executor does. */
  #run(replica: Replica, line: string): Uint8Array[] {
    this.#now++;
    for (const { store } of this.#replicas) store.setNow(this.#now);
    replica.store.kernel.setSeparateExpiry(1);
    return replica.run(...line.split("; ").map((command) => command.split(" ")));
  }
}
