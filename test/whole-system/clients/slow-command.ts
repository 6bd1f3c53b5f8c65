// A write that takes longer than the balancer's health checks allow: it sorts a long list.
import { setTimeout as sleep } from "node:timers/promises";
import type { Redis } from "ioredis";
import type { Connections } from "./connections.ts";

/** The time that the write should take. */
const TARGET_MS = 5000;
/** The longest time that counts as the command's own. */
const MAX_OWN_MS = 30_000;
const ELEMENTS = 300_000;
const ELEMENTS_PER_PUSH = 10_000;
const LIST = "{slow}:list";

export class SlowCommand {
  readonly #connections: Connections;
  readonly #direct: Redis;
  readonly #behindBalancer: Redis;
  readonly #counter: string;
  #sorts = 1;

  private constructor(connections: Connections, direct: Redis, behind: Redis, prefix: string) {
    this.#connections = connections;
    this.#direct = direct;
    this.#behindBalancer = behind;
    this.#counter = `{slow}:${prefix}:runs`;
  }

  /** Fills the list, and measures how often it must be sorted on this machine. */
  static async prepare(connections: Connections, prefix: string): Promise<SlowCommand> {
    const [direct, behind] = [await connections.open(0), await connections.open("balancer")];
    for (let length = await direct.llen(LIST); length < ELEMENTS;) {
      const name = (_: unknown, i: number) =>
        (Math.imul(length + i, 0x9e3779b1) >>> 0).toString(36);
      length = await direct.rpush(LIST, ...Array.from({ length: ELEMENTS_PER_PUSH }, name));
    }
    const command = new SlowCommand(connections, direct, behind, prefix);
    const began = performance.now();
    await command.#transaction(direct).exec();
    command.#sorts = Math.ceil(TARGET_MS / (performance.now() - began));
    return command;
  }

  #transaction(redis: Redis) {
    const transaction = redis.multi();
    for (let i = 0; i < this.#sorts; i++) {
      transaction.sort(LIST, "ALPHA", "LIMIT", 0, 1, "STORE", "{slow}:first");
    }
    return transaction;
  }

  /** Sends the write through the balancer. The client sends it again if its connection closes. */
  async run(): Promise<void> {
    const reply = this.#transaction(this.#behindBalancer).incr(this.#counter).exec();
    // After an error such as UNKNOWN, the members may still be running the write.
    const finished = reply.catch(() => this.#behindBalancer.incr("{slow}:after").catch(() => {}));
    await Promise.race([finished, sleep(MAX_OWN_MS)]);
    this.#behindBalancer.disconnect();
  }

  /** Records how often the write has run, if the cluster still answers. */
  async countRuns(): Promise<void> {
    const runs = await Promise.race([this.#direct.get(this.#counter), sleep(10_000)]).catch(
      () => {},
    );
    if (runs !== undefined) this.#connections.history.slowCommandRuns = Number(runs);
  }
}
