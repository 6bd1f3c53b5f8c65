// A producer, and workers that wait in BRPOP for its jobs.
import { setTimeout as sleep } from "node:timers/promises";
import type { Redis } from "ioredis";
import type { Call } from "../../../bench/client-failover/one-url/checker.ts";
import { unfriendlyKey } from "../../unfriendly-data.ts";
import type { Workload } from "../history.ts";
import { type Connections, textOf, threeTimes } from "./connections.ts";

const PUSH_PAUSE_MS = 300;
const BLOCK_SECONDS = 2;
/** Keeps a worker that gets errors from spinning. */
const WORKER_PAUSE_MS = 20;

/** Like a User: after finish(), the queue is emptied and `isDone` becomes true. */
export async function startWorkers(connections: Connections, prefix: string) {
  const key = unfriendlyKey(`${prefix}:queue`);
  const workload: Workload = { clients: [] };
  connections.history.workloads.push(workload);
  let [isFinishing, isProducing, emptyWorkers] = [false, true, 0];

  const open = async (name: string) => {
    const client = connections.register(name, "balancer");
    const calls: Call[] = [];
    workload.clients.push({ client, calls });
    const redis = await connections.open("balancer", client.sessions);
    /** Resolves to the job that was pushed or popped, or to undefined after an error. */
    return async (command: Call["command"], send: (redis: Redis) => Promise<string | null>) => {
      const began = performance.now();
      try {
        const value = await send(redis);
        calls.push({ command, key, value, began, ended: performance.now() });
        client.successes.push(performance.now());
        return value;
      } catch (cause) {
        const [error, ended] = [textOf(cause), performance.now()];
        calls.push({ command, key, value: null, began, ended, error });
        client.errors.push({ at: ended, text: error });
        return undefined;
      }
    };
  };

  const producer = await open("producer");
  void (async () => {
    for (let n = 0; connections.isOpen && !isFinishing; n++, await sleep(PUSH_PAUSE_MS)) {
      await producer("LPUSH", (redis) => redis.lpush(key, `job ${n}`).then(() => `job ${n}`));
    }
    isProducing = false;
  })();

  await threeTimes(async (index) => {
    const worker = await open(`worker ${index + 1}`);
    void (async () => {
      for (let isEmpty = false; connections.isOpen && !isEmpty; await sleep(WORKER_PAUSE_MS)) {
        if (isProducing) {
          await worker(
            "BRPOP",
            async (redis) => (await redis.brpop(key, BLOCK_SECONDS))?.[1] ?? null,
          );
        } else {
          isEmpty = (await worker("RPOP", (redis) => redis.rpop(key))) === null;
        }
      }
      emptyWorkers++;
    })();
  });
  return {
    finish() {
      isFinishing = true;
    },
    get isDone() {
      return emptyWorkers === 3;
    },
  };
}
