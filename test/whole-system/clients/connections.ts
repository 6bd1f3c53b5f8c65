// Opens ioredis clients with the settings of the manual, and records their connections.
import { setTimeout as sleep } from "node:timers/promises";
import { Redis, type RedisOptions } from "ioredis";
import { IOREDIS } from "../../../bench/client-failover/settings.ts";
import { BALANCER_PORT } from "../cluster.ts";
import type { Client, History, Session } from "../history.ts";
import { CLIENT_PORT, PASSWORD } from "../member.ts";
import { HOSTS } from "../network.ts";

/** A number is the member to which the client connects directly. */
export type Route = "balancer" | "sentinel" | number;

export const BALANCER_URL = `redis://:${PASSWORD}@127.0.0.1:${BALANCER_PORT}`;
const CONNECT_TIMEOUT_MS = 20_000;

/** The clients of one round. */
export class Connections {
  readonly history: History;
  /** False when the round is over, so that all loops end. */
  isOpen = true;
  readonly #closers: (() => void)[] = [];

  constructor(history: History) {
    this.history = history;
  }

  /** Adds a client to the history, so that the checker expects it to succeed. */
  register(name: string, route: Route, more: Partial<Client> = {}): Client {
    const place = typeof route === "number" ? `at member ${route + 1}` : `through the ${route}`;
    const client: Client = {
      name: `${name} ${place}`,
      route: typeof route === "number" ? "direct" : route,
      successes: [],
      errors: [],
      sessions: [],
      ...more,
    };
    this.history.clients.push(client);
    return client;
  }

  /** Resolves when the client is connected. Its connections are recorded in `sessions`. */
  async open(route: Route, sessions: Session[] = [], options: RedisOptions = {}): Promise<Redis> {
    const redis = new Redis({ ...optionsOf(route), password: PASSWORD, ...options });
    this.onClose(() => redis.disconnect());
    redis.on("error", () => {});
    redis.on("ready", () => {
      const session: Session = { opened: performance.now() };
      sessions.push(session);
      redis.once("close", () => {
        session.closed = performance.now();
      });
      const noteHost = (host: string | undefined) => {
        const member = (HOSTS as readonly unknown[]).indexOf(host);
        if (member >= 0 && session.closed === undefined) session.member = member;
      };
      if (route !== "balancer") return noteHost(redis.stream.remoteAddress);
      redis.call("CLIENT", "INFO").then(
        (info) => noteHost(/laddr=([\d.]+)/.exec(`${info}`)?.[1]),
        () => {},
      );
    });
    const isReady = new Promise((resolve) => redis.once("ready", () => resolve(true)));
    if (await Promise.race([isReady, sleep(CONNECT_TIMEOUT_MS, false)])) return redis;
    throw new Error(`a client could not connect to a Healthy cluster (route: ${route})`);
  }

  /** Repeats a step until the round is over, and records its outcomes. */
  repeat(client: Client, pauseMs: number, step: (n: number) => Promise<unknown>): void {
    void (async () => {
      for (let n = 0; this.isOpen; n++) {
        try {
          await step(n);
          client.successes.push(performance.now());
        } catch (error) {
          if (this.isOpen) client.errors.push({ at: performance.now(), text: textOf(error) });
        }
        await sleep(pauseMs);
      }
    })();
  }

  every(intervalMs: number, action: () => void): void {
    const timer = setInterval(action, intervalMs);
    this.onClose(() => clearInterval(timer));
  }

  onClose(close: () => void): void {
    this.#closers.push(close);
  }

  close(): void {
    this.isOpen = false;
    for (const close of this.#closers.splice(0)) close();
  }
}

export const textOf = (error: unknown): string => (error as Error).message || String(error);

function optionsOf(route: Route): RedisOptions {
  if (route === "balancer") return { host: "127.0.0.1", port: BALANCER_PORT, ...IOREDIS.plain };
  if (route !== "sentinel") return { host: HOSTS[route]!, port: CLIENT_PORT, ...IOREDIS.plain };
  const sentinels = HOSTS.map((host) => ({ host, port: CLIENT_PORT }));
  return { name: "mymaster", sentinels, sentinelPassword: PASSWORD, ...IOREDIS.sentinel };
}

/** Opens one client for each member. The balancer gives consecutive connections to the members in turn. */
export const threeTimes = <Result>(open: (index: number) => Promise<Result>): Promise<Result[]> =>
  Promise.all([0, 1, 2].map(open));
