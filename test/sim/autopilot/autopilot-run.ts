/**
 * One history of a cluster under the autopilot: a first deployment and a few episodes, with writes
 * to a ring database and a strict database throughout. No operator intervenes. At the end, the quiet
 * application is deployed again, and one new instance starts with a wrong clock.
 */

import { checkErrors } from "../../../src/sim/checkers/errors.ts";
import type { Problem } from "../../../src/sim/checkers/problem.ts";
import { isError, type Reply } from "../../../src/sim/client/replies.ts";
import type { LogLine, SimPlatform } from "../../../src/sim/cluster-facts.ts";
import type { Sometimes } from "../../../src/sim/sometimes.ts";
import { World, type WorldOptions } from "../../../src/sim/world.ts";
import {
  checkAcknowledged,
  checkOneCluster,
  type DeploymentWrite,
} from "../checkers/deployment.ts";
import { QUIET_MS, TrueTime, textOf, WRONG_MS } from "../strict/true-time.ts";
import { Deployment } from "./deployment.ts";
import {
  EPISODES,
  type Episode,
  GRACE_MS,
  NEED_VOLUMES,
  partition,
  untilExited,
} from "./episodes.ts";
import type { InstanceOptions } from "./instance.ts";

export interface AutopilotRunOptions extends WorldOptions {
  readonly platform: SimPlatform;
  /** Default: two random episodes. */
  readonly episodes?: readonly Episode[];
  /** Whether the quiet application is deployed at the end. Default: unless `episodes` is given. */
  readonly checksTime?: boolean;
  /** Options for all instances, with which a negative control breaks a guarantee. */
  readonly override?: Partial<InstanceOptions>;
  /** Replaces Deployment.minReadyMs, for a negative control. */
  readonly minReadyMs?: number;
}

export interface AutopilotRunReport {
  readonly problems: readonly Problem[];
  readonly writes: readonly DeploymentWrite[];
  readonly sometimes: Sometimes;
  readonly log: readonly LogLine[];
}

/** The interval between the requests of the clients, in ms. */
const WRITE_MS = 130;
/** How long clients compete for one lock, in ms. */
const LOCK_MS = 1000;
/** The time in which the cluster must settle after an episode, in ms. */
const SETTLE_MS = 40_000;
/** The error of a wrong clock with which an instance can still become an owner, in ms. */
const SKEW_MS = 8000;
const [RING, STRICT] = [0, 1];

export const runAutopilot = (options: AutopilotRunOptions): Promise<AutopilotRunReport> =>
  new AutopilotRun(options).run();

class AutopilotRun {
  readonly #options: AutopilotRunOptions;
  readonly #deployment: Deployment;
  readonly #replicas: number;
  readonly #writes: DeploymentWrite[] = [];
  readonly #problems: Problem[] = [];
  #unanswered = 0;

  constructor(options: AutopilotRunOptions) {
    const world = new World({ ...options, seed: `autopilot/${options.seed}` });
    const { random } = world;
    this.#options = options;
    this.#replicas = random.chance(0.1) ? 5 : 3;
    this.#deployment = new Deployment(world, options.platform, random.pick([0.2, 1, 8]));
    this.#deployment.hasVolumes = random.chance(0.4);
    this.#deployment.omitChance = random.pick([0, 0.2, 0.5]);
    this.#deployment.reuseChance = random.pick([0, 0.5, 1]);
    if (options.minReadyMs !== undefined) this.#deployment.minReadyMs = options.minReadyMs;
  }

  async run(): Promise<AutopilotRunReport> {
    const deployment = this.#deployment;
    const { world, log, origins } = deployment;
    const writing = world.process("clients").every(WRITE_MS, () => void this.#write());
    const hasSettled = await this.#deploy();
    writing.cancel();
    await deployment.until(() => this.#unanswered === 0, SETTLE_MS);
    if (hasSettled && (await this.#settle("the last write"))) await this.#checkData();
    const { episodes, checksTime = episodes === undefined } = this.#options;
    if (checksTime && this.#problems.length === 0) await this.#checkTime();
    deployment.end();
    const facts = { failures: world.failures, log, lossExpected: false, clocksAreOff: false };
    const problems = [...checkOneCluster(origins), ...this.#problems, ...checkErrors([], facts)];
    return { problems, writes: this.#writes, sometimes: world.sometimes, log };
  }

  /** Runs the first deployment and the episodes. Returns false if the cluster did not settle. */
  async #deploy(): Promise<boolean> {
    const deployment = this.#deployment;
    const { world, claim } = deployment;
    const { random } = world;
    const configure = (bootstrap: InstanceOptions["bootstrap"]) => {
      deployment.template = { replicas: this.#replicas, bootstrap, ...this.#options.override };
    };
    // `expect: 3` is safe for five processes. Later instances must not create a cluster.
    const usesClaim = random.chance(0.5);
    configure(usesClaim ? { claim } : { expect: 3 });
    const first = deployment.startMany(Math.max(this.#replicas, 3 + random.below(3)));
    await world.advance(random.pick([0, random.below(1200)]));
    if (random.chance(0.4)) await partition(deployment, first.slice(0, 2), 2500);
    if (!(await this.#settle("the first deployment"))) return false;
    if (!usesClaim) configure(false);
    for (const episode of this.#options.episodes ?? this.#drawEpisodes()) {
      const standbys = deployment.instances.filter(({ ring }) => ring === undefined);
      for (const standby of standbys.slice(random.below(2))) standby.stop(GRACE_MS);
      await world.advance(random.between(1, 200));
      if (!(await this.#settle("standbys stop"))) return false;
      world.sometimes.hit(episode);
      const note = { node: "platform", atMs: world.nowMs, message: episode, fields: undefined };
      deployment.log.push({ level: "info", ...note });
      await EPISODES[episode](deployment);
      const staying = deployment.instances.filter(({ pilot }) => !pilot.state.isStopping);
      deployment.startMany(Math.max(0, this.#replicas - staying.length));
      if (!(await this.#settle(episode))) return false;
    }
    return true;
  }

  #drawEpisodes(): Episode[] {
    const { hasVolumes, world } = this.#deployment;
    const all = Object.keys(EPISODES) as Episode[];
    const possible = all.filter((episode) => hasVolumes || !NEED_VOLUMES.includes(episode));
    return [world.random.pick(possible), world.random.pick(possible)];
  }

  async #settle(after: string): Promise<boolean> {
    const deployment = this.#deployment;
    if (await deployment.until(() => deployment.isSettled, SETTLE_MS)) return true;
    const states = deployment.instances.map(
      ({ process, pilot: { state } }) =>
        `${process.name} ${state.role}: ${state.reason ?? "ready"}`,
    );
    const text = [`the cluster did not settle after "${after}"`, ...states].join("\n  ");
    this.#problems.push({ checker: "liveness", text, operations: [] });
    return false;
  }

  async #write(): Promise<void> {
    const { world, instances } = this.#deployment;
    const usable = instances.filter(({ pilot }) => pilot.owner ?? pilot.owners[0]);
    if (usable.length === 0) return;
    const database = world.random.pick([RING, STRICT]);
    const id = String(this.#writes.length);
    const commands: DeploymentWrite["command"][] = [
      ["SET", `key:${id}`, id],
      ["INCR", `counter:${database}`],
    ];
    const lock = `lock:${Math.floor(world.nowMs / LOCK_MS)}`;
    if (database === STRICT) commands.push(["SET", lock, id, "NX"]);
    const writes = commands.map((command): DeploymentWrite => ({ database, command }));
    this.#writes.push(...writes);
    this.#unanswered++;
    const replies = await this.#deployment.send(world.random.pick(usable), database, commands);
    this.#unanswered--;
    for (const [i, write] of writes.entries()) write.reply = replies?.[i];
  }

  async #checkTime(): Promise<void> {
    const deployment = this.#deployment;
    const { world } = deployment;
    const { random } = world;
    const time = new TrueTime(world, (words) =>
      deployment.send(random.pick(deployment.instances), STRICT, [words]).then(textOf),
    );
    const finish = async (work: Promise<void>) => {
      let isDone = false;
      void work.then(() => {
        isDone = true;
      });
      await deployment.until(() => isDone, Number.POSITIVE_INFINITY);
    };
    // Without such keys, the log has no new entries during the deployment.
    if (random.chance(0.5)) await finish(time.writeKeys());
    await world.advance(QUIET_MS);
    const old = deployment.instances;
    const added = deployment.startMany(this.#replicas);
    const { clock } = added.pop()!.process;
    const offMs = random.pick([-1, 1, 1]) * random.pick([SKEW_MS, WRONG_MS]);
    clock.jump(world.nowMs, offMs);
    await deployment.until(() => added.every(({ pilot }) => pilot.state.isReady), SETTLE_MS);
    for (const instance of old) instance.stop(GRACE_MS);
    await untilExited(deployment, old);
    await finish(time.check("after a quiet deployment"));
    clock.jump(world.nowMs, -offMs);
    if (await this.#settle("a clock is corrected")) {
      await finish(time.check("after a clock was corrected"));
    }
    for (const text of time.problems)
      this.#problems.push({ checker: "time", text, operations: [] });
  }

  async #checkData(): Promise<void> {
    for (const owner of this.#deployment.owners) {
      const values = new Map<string, Reply | undefined>();
      for (const database of [RING, STRICT]) {
        const writes = this.#writes.filter((write) => write.database === database);
        const keys = [...new Set(writes.map(({ command }) => command[1]))];
        const reads = keys.map((key) => ["GET", key]);
        const replies = await this.#deployment.ask(owner, database, reads);
        if (replies === undefined || replies.some(isError)) {
          const text = `${owner.host} is ready, but a read failed: ${JSON.stringify(replies?.find(isError))}`;
          this.#problems.push({ checker: "liveness", text, operations: [] });
          return;
        }
        for (const [i, key] of keys.entries()) values.set(key, replies[i]);
      }
      this.#problems.push(...checkAcknowledged(this.#writes, { host: owner.host, values }));
    }
  }
}
