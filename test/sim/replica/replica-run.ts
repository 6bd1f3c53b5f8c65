/**
 * Simulates one run of replicas. Three applications read and write on a standalone node or a strict
 * cluster while faults occur, one at a time. Then everything heals, and each copy must be fresh and
 * equal to the server's data.
 */
import { checkErrors } from "../../../src/sim/checkers/errors.ts";
import type { Problem } from "../../../src/sim/checkers/problem.ts";
import type { Sometimes } from "../../../src/sim/sometimes.ts";
import { ReplicaChecker } from "../checkers/replica.ts";
import { FAULTS, type FaultName } from "./faults.ts";
import { ReplicaScene, type SceneOptions } from "./scene.ts";
import { ALL_READS, User } from "./user.ts";

export interface ReplicaRunOptions extends Omit<SceneOptions, "latencyMs" | "settings"> {
  /** The faults that may occur. Default: all. */
  readonly faults?: readonly FaultName[] | undefined;
  /** The number of faults. Default: 6. */
  readonly count?: number;
}

export interface ReplicaRunReport {
  readonly problems: readonly Problem[];
  readonly localReads: number;
  readonly sometimes: Sometimes;
  /** Identifies the sequence of events. */
  readonly hash: string;
}

const HEALING_MS = 60_000;
/** The mean time between two actions of a user, in ms. */
const ACTION_MS = 40;

export async function runReplicas(options: ReplicaRunOptions): Promise<ReplicaRunReport> {
  return new ReplicaRun(options).run();
}

class ReplicaRun {
  readonly #options: ReplicaRunOptions;
  readonly #scene: ReplicaScene;
  readonly #checker: ReplicaChecker;
  readonly #maxStaleMs: number;
  #users: User[] = [];
  #isOver = false;

  constructor(options: ReplicaRunOptions) {
    const number = Number.parseInt(options.seed, 10) || 0;
    const latencyMs = [1, 10, 30][number % 3]!;
    this.#options = options;
    this.#maxStaleMs = number % 2 === 0 ? 1000 : 400;
    this.#scene = new ReplicaScene({ ...options, seed: `replica/${options.seed}`, latencyMs });
    this.#checker = new ReplicaChecker(() => this.#scene.world.nowMs, this.#maxStaleMs);
  }

  async run(): Promise<ReplicaRunReport> {
    const { world, cluster } = this.#scene;
    if (await this.#scene.start()) await this.#exercise();
    else this.#checker.report("liveness", "the servers did not start");
    const facts = { failures: world.failures, log: cluster.log };
    const errors = checkErrors([], { ...facts, lossExpected: true, clocksAreOff: false });
    cluster.end();
    const localReads = this.#users.reduce((sum, { app }) => sum + app.db.replica.localReads, 0);
    const problems = [...this.#checker.problems, ...errors];
    return { problems, localReads, sometimes: world.sometimes, hash: world.trace.hash };
  }

  async #exercise(): Promise<void> {
    const scene = this.#scene;
    const parts = {
      scene,
      checker: this.#checker,
      maxStaleMs: this.#maxStaleMs,
      leases: new Map(),
    };
    this.#users = ["ann", "bob", "cy"].map((name, at) => new User(parts, name, at, name === "cy"));
    const work = [this.#injectFaults(), ...this.#users.map((user) => this.#use(user))];
    if (!(await this.#finish("the faults to end", Promise.all(work)))) return;
    if (!(await this.#finish("the copies to be fresh", this.#compare()))) return;
    const { sometimes } = scene.world;
    // A standalone node cannot know whether a restart has lost writes.
    const mayReset =
      sometimes.of("fault: restore") !== 0 ||
      (scene.options.mode === "standalone" && sometimes.of("fault: crash") !== 0);
    for (const { name, resets, dueResets } of this.#users) {
      if (resets !== 0) sometimes.hit("a replica reports a reset");
      if (resets < dueResets || (resets !== 0 && !mayReset)) {
        this.#checker.report("reset", `${name} reported ${resets} resets instead of ${dueResets}`);
      }
    }
  }

  async #use(user: User): Promise<void> {
    const random = this.#scene.world.random.fork(`pace of ${user.name}`);
    while (!this.#isOver) {
      user.act(this.#users);
      await this.#scene.sleep(random.exponential(ACTION_MS));
    }
  }

  async #injectFaults(): Promise<void> {
    const scene = this.#scene;
    const { world, cluster } = scene;
    const { faults = Object.keys(FAULTS) as FaultName[], count = 6 } = this.#options;
    const random = world.random.fork("faults");
    const names = random.shuffled(faults);
    const users = this.#users;
    const lasts = () => scene.sleep(random.between(300, 2500));
    for (let done = 0; done < count; done++) {
      await scene.sleep(random.between(300, 1000));
      while (!scene.isServing) await scene.sleep(100);
      const name = names[done % names.length]!;
      const [user, node] = [random.pick(users), random.pick(cluster.nodes)];
      world.sometimes.hit(`fault: ${name}`);
      world.trace.note(`fault: ${name} of ${user.name} or ${node.host}`);
      await FAULTS[name]({ scene, checker: this.#checker, random, user, users, node, lasts });
    }
    await scene.sleep(500);
    this.#isOver = true;
  }

  /** Waits until each replica answers all reads locally, and compares that with the server. */
  async #compare(): Promise<void> {
    const scene = this.#scene;
    const server = scene.application("observer").db;
    const readServer = () => server.transaction(ALL_READS).catch(() => undefined);
    for (const { name, app } of this.#users) {
      const { db } = app;
      for (; ; await scene.sleep(200)) {
        const expected = JSON.stringify(await readServer());
        await db.replica.sync();
        const before = db.replica.localReads;
        const found = JSON.stringify(await db.transaction(ALL_READS).catch(() => undefined));
        if (db.replica.localReads === before || expected === undefined) continue;
        // A write that was resent may still arrive.
        if (expected !== JSON.stringify(await readServer())) continue;
        if (found !== expected) this.#checker.report("equal", `${name}: ${found}, not ${expected}`);
        break;
      }
    }
  }

  /** Advances time until `work` has ended. Reports a problem and returns false otherwise. */
  async #finish(what: string, work: Promise<unknown>): Promise<boolean> {
    let isDone = false;
    const done = () => {
      isDone = true;
    };
    work.then(done, done);
    if (await this.#scene.world.until(() => isDone, HEALING_MS)) return work.then(() => true);
    const states = this.#users.map(({ app: { db } }) => `${db.replica.state} ${db.replica.error}`);
    this.#checker.report("liveness", `timed out waiting for ${what}: ${states.join(" | ")}`);
    return false;
  }
}
