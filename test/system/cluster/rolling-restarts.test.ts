// Restarts members with SIGTERM under the load of ioredis and node-redis. Every command that gets no
// reply is sent again, so a command that ran without a reply shows as a duplicate or a loss.
// Runs alone, because it restarts the leader.
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { places } from "../helpers/cluster-harness.ts";
import { Pace } from "../helpers/pace.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { restartHere, startInProcess } from "./in-process.ts";

const RESTARTS = breadth(3, 12);
const RECONNECT_MS = 50;
/** The errors of a command that has not run, and those of a connection that a shutdown closed. */
const NOT_RUN =
  /^LOADING|^CLUSTERDOWN|^ERR the node is shutting down|Socket closed|ECONNRESET|EPIPE/;

type Send = (...command: string[]) => Promise<unknown>;

function ioredis(port: number, db: number): Send {
  const options = { port, db, host: "127.0.0.1", maxRetriesPerRequest: null };
  const client = new Redis({ ...options, retryStrategy: () => RECONNECT_MS }).on("error", () => {});
  onTestFinished(() => client.disconnect());
  return (name, ...args) => client.call(name!, ...args);
}

function nodeRedis(port: number, database: number): Send {
  const socket = { port, host: "127.0.0.1", reconnectStrategy: RECONNECT_MS };
  const client = createClient({ socket, database, commandOptions: { timeout: 0 } }).on(
    "error",
    () => {},
  );
  const connected = client.connect();
  onTestFinished(() => client.destroy());
  return async (...command) => (await connected).sendCommand(command);
}

const resending =
  (send: Send): Send =>
  async (...command) => {
    for (;;) {
      try {
        return await send(...command);
      } catch (error) {
        if (!NOT_RUN.test((error as Error).message)) throw error;
        await sleep(RECONNECT_MS);
      }
    }
  };

it(
  "rolling restarts neither lose nor repeat a command, in ring and strict databases",
  async () => {
    const folder = temporaryFolder();
    const cluster = await startInProcess({
      places: places(3),
      processes: [0, 1, 2],
      flags: [
        "--strict",
        "1",
        "--read-consistency",
        "dc_quorum",
        "--write-consistency",
        "dc_quorum",
      ],
      flagsOf: (index) => ["--data", `${folder}/${index}`],
    });
    await cluster.ready();
    const pace = new Pace(100);
    let isRunning = true;
    const failures: string[] = [];
    const loops: Promise<unknown>[] = [];
    /** The number of steps that each loop has completed. */
    const steps: number[] = [];
    const repeat = (step: (count: number) => Promise<void>) => {
      const index = steps.push(0) - 1;
      const loop = async () => {
        while (isRunning) {
          await step(steps[index]!);
          steps[index]!++;
          await sleep(Math.random() * 4);
          await pace.next();
        }
      };
      loops.push(loop().catch((error: Error) => failures.push(error.message)));
    };
    const queues: { send: Send; key: string; pushed: string[]; popped: string[] }[] = [];
    for (const { port } of cluster.members) {
      for (const library of [ioredis, nodeRedis]) {
        for (const database of [0, 1]) {
          const name = `${library.name}:${port}:${database}`;
          const send = resending(library(port, database));
          repeat(async (count) => {
            // Concurrent commands form a pipeline, which a shutdown can cut at any point.
            const replies = await Promise.all([0, 1, 2].map(() => send("INCR", name)));
            expect(Math.max(...(replies as number[])), name).toBe(3 * (count + 1));
          });
          const queue = { send, key: `queue:${name}`, pushed: [], popped: [] };
          const { key, pushed, popped } = queues[queues.push(queue) - 1]!;
          repeat(async (count) => {
            await send("RPUSH", key, `${count}`);
            pushed.push(`${count}`);
          });
          const consume = resending(library(port, database));
          repeat(async (count) => {
            const reply = await (count % 2 ? consume("LPOP", key) : consume("BLPOP", key, "0.2"));
            if (reply !== null) popped.push([reply as string | string[]].flat().at(-1)!);
          });
        }
      }
    }
    const allAdvance = () => {
      const before = [...steps];
      return until(() => failures.length > 0 || steps.every((now, at) => now > before[at]! + 1));
    };
    for (let restart = 0; restart < RESTARTS && failures.length === 0; restart++) {
      await allAdvance();
      const member = cluster.members[restart % 3]!;
      const { code, stderr } = await member.stop();
      expect([code, stderr.includes("Draining timed out")]).toEqual([0, false]);
      const stopsAgain = restart + 3 < RESTARTS;
      await pace.slowDuring(() => (stopsAgain ? member.start() : restartHere(member)));
      await cluster.ready();
    }
    await allAdvance();
    isRunning = false;
    await Promise.all(loops);
    expect(failures).toEqual([]);
    for (const { send, key, pushed, popped } of queues) {
      const queued = (await send("LRANGE", key, "0", "-1")) as string[];
      expect([...popped, ...queued], key).toEqual(pushed);
    }
  },
  RESTARTS * 40_000,
);
