/** Starts servers and applications in simulated time, for the tests of replicas. */
import { expect, onTestFinished } from "vitest";
import { loadTypes } from "../../../src/runtime/node/wasm/kernel.ts";
import { loadLua } from "../../../src/runtime/node/wasm/lua.ts";
import { START_MS } from "../../../src/sim/process.ts";
import {
  type Application,
  type ApplicationOptions,
  ReplicaScene,
  type SceneOptions,
} from "../../sim/replica/scene.ts";
import { unsignedTicket } from "../../sim/unsigned-tickets.ts";
import { platformUnderTest } from "../sim/platform.ts";
import { settle } from "../sim/settle.ts";

const LIMIT_MS = 120_000;

/** `other` is a client without a replica. */
export async function stage(options: Partial<SceneOptions> = {}) {
  const parts = { platform: platformUnderTest(), settle, loadTypes, lua: loadLua };
  const scene = new ReplicaScene({ seed: "replica", mode: "standalone", ...parts, ...options });
  const { world, cluster } = scene;
  onTestFinished(() => {
    cluster.end();
    expect(world.failures).toEqual([]);
  });
  expect(await scene.start()).toBe(true);

  const until = async (condition: () => boolean) =>
    expect(await world.until(condition, LIMIT_MS), String(condition)).toBe(true);

  /** Advances time until the promise has settled. */
  async function run<Result>(promise: Promise<Result>): Promise<Result> {
    let isSettled = false;
    const settled = () => {
      isSettled = true;
    };
    promise.then(settled, settled);
    await settle();
    await until(() => isSettled);
    return promise;
  }

  /** Returns an application whose replica of "r:" is fresh. */
  async function open(more: ApplicationOptions = {}): Promise<Application> {
    const app = scene.application(`${world.trace.events}`, {
      replica: { prefixes: "r:" },
      ...more,
    });
    await run(app.db.replica.ready);
    return app;
  }

  /** Runs a command, and returns where it ran and its reply or error code. */
  async function read({ db }: Application, ...command: (string | number)[]) {
    const before = db.replica.localReads;
    const reply = db.execute(command).catch(({ code }) => code);
    const where = db.replica.localReads === before ? "remote" : "local";
    return [where, await run(reply)];
  }

  const ticket = (grant: object, lifeMs = 3_600_000) =>
    unsignedTicket("ann", grant, START_MS + Math.floor(world.nowMs) + lifeMs);

  const other = scene.application("other").db;
  const write = (...command: (string | number)[]) => run(other.execute(command));
  return { scene, world, cluster, other, until, run, open, read, write, ticket };
}
