// Clients that overwrite registers, or push and pop jobs, on every route and with several timeouts.
import { setTimeout as sleep } from "node:timers/promises";
import type { RedisOptions } from "ioredis";
import { type Connection, connector } from "../../../bench/client-failover/one-url/connections.ts";
import { User, type Workload } from "../../../bench/client-failover/one-url/user.ts";
import type { Client } from "../history.ts";
import { BALANCER_URL, type Connections, type Route, textOf, threeTimes } from "./connections.ts";

const PAUSE_MS = 200;
const MAX_WAIT_FOR_CALLS_MS = 500;
/** The shortest timeout that the manual allows. */
const SHORT_TIMEOUT = { socketTimeout: 1000 };
/** A user's BRPOP can block for a second. */
const LONG_TIMEOUT = { socketTimeout: 2000 };

export interface Users {
  readonly all: readonly User[];
  /**
   * Begins a fault while the users that have a timeout are between two calls. The checker must excuse
   * a call that is running at that moment, but not the next one.
   */
  betweenCalls<Result>(begin: () => Promise<Result>): Promise<Result>;
}

/** Starts the users. `prefix` makes their keys unique. */
export async function startUsers(
  connections: Connections,
  root: string,
  prefix: string,
): Promise<Users> {
  const users: User[] = [];
  const withTimeout: User[] = [];
  let count = 0;
  const run = (client: Client, workload: Workload, key: string, { call, close }: Connection) => {
    const user = new User(key, {
      close,
      async call(...args) {
        try {
          const reply = await call(...args);
          client.successes.push(performance.now());
          return reply;
        } catch (error) {
          client.errors.push({ at: performance.now(), text: textOf(error) });
          throw error;
        }
      },
    });
    users.push(user);
    connections.onClose(() => user.close());
    connections.history.workloads.push({ clients: [{ client, calls: user.calls }] });
    void user.run(workload, PAUSE_MS);
    return user;
  };
  const ioredis = async (workload: Workload, route: Route, options: RedisOptions = {}) => {
    const key = `${prefix}:user${++count}`;
    const timeout = options.socketTimeout ? `, timeout ${options.socketTimeout} ms` : "";
    const client = connections.register(`user${count} (${workload}${timeout})`, route);
    const redis = await connections.open(route, client.sessions, options);
    const user = run(client, workload, key, { call: (...args) => redis.call(...args), close() {} });
    if (redis.options.socketTimeout !== undefined) withTimeout.push(user);
  };
  const nodeRedis = async () => {
    const key = `${prefix}:user${++count}`;
    const client = connections.register(`user${count} (keys, node-redis)`, "balancer");
    run(client, "keys", key, await connector(root, "node-redis", { url: BALANCER_URL })());
  };

  await threeTimes(() => ioredis("keys", "balancer"));
  await threeTimes(() => ioredis("keys", "balancer", SHORT_TIMEOUT));
  await threeTimes(() => ioredis("jobs", "balancer", LONG_TIMEOUT));
  await threeTimes(nodeRedis);
  await threeTimes((index) => ioredis(index === 0 ? "jobs" : "keys", "sentinel"));
  await threeTimes((member) => ioredis("keys", member, LONG_TIMEOUT));
  return { all: users, betweenCalls: (begin) => whileWaiting(withTimeout, begin) };
}

async function whileWaiting<Result>(users: readonly User[], action: () => Promise<Result>) {
  for (const user of users) user.mustWait = true;
  // An earlier fault may keep a call from returning.
  const deadline = performance.now() + MAX_WAIT_FOR_CALLS_MS;
  while (!users.every(({ isWaiting }) => isWaiting) && performance.now() < deadline)
    await sleep(10);
  try {
    return await action();
  } finally {
    for (const user of users) user.mustWait = false;
  }
}
