// What the runs with homes and with backups share: the bucket, the faults and the restores.
import { hasCode, messageOf } from "../../../src/base/errors.ts";
import { START_BYTES } from "../../../src/bucket/format.ts";
import { inspectBucket } from "../../../src/bucket/inspect.ts";
import { loadAt } from "../../../src/bucket/restore.ts";
import type { Problem } from "../../../src/sim/checkers/problem.ts";
import type { Random } from "../../../src/sim/random.ts";
import { World, type WorldOptions } from "../../../src/sim/world.ts";
import { type BucketHistory, checkBucket } from "../checkers/bucket.ts";
import { Machine } from "./machine.ts";
import { KEYS, SimTable } from "./table.ts";

/** The durations of the fault injection phase and of the recovery phase after it, in ms. */
const FAULTS_MS = 150_000;
const RECOVERY_MS = 200_000;
/** Short enough for a paused process to sleep through it. */
export const RETENTION_MS = 15_000;
const SIZES = {
  partBytes: 150,
  recordBytes: 400,
  maxPendingBytes: 1200,
  snapshotLogBytes: 1000,
  minRecordBytes: 100,
};
/** How far the times in a log can run ahead of all clocks, because each must be unique, in ms. */
const LEAD_MS = 500;

export class Scene {
  readonly world: World;
  readonly random: Random;
  readonly history: BucketHistory;
  /** The processes that are alive, and that faults can hit. */
  readonly machines = new Set<Machine>();
  readonly #objects = new Map<string, Uint8Array>();
  readonly #problems: Problem[] = [];
  readonly #roughness: number;
  readonly #auditor: Machine;
  #count = 0;
  #highestWall = 0;
  isCalm = false;

  constructor(options: WorldOptions) {
    this.world = new World(options);
    this.random = this.world.random.fork("scene");
    this.#roughness = this.random.pick([0, 0.02, 0.1]);
    // A clock that is set back during a suspension would hide it, so a run has one or the other.
    const hasClockSteps = this.random.chance(0.3);
    this.history = { writes: [], replies: [], stored: [], loads: [], hasClockSteps };
    this.#auditor = new Machine(this.world, "auditor", this.#objects);
  }

  addMachine(): Machine {
    const { world, random } = this;
    const rate = random.between(0.98, 1.02);
    const machine = new Machine(world, `p${++this.#count}`, this.#objects, { rate, sizes: SIZES });
    const { process, store } = machine;
    process.clock.jump(world.nowMs, random.between(-2000, 2000));
    process.clock.drift(world.nowMs, rate);
    store.roughness = this.isCalm ? 0 : this.#roughness;
    // The worst moments for a pause are just before a request leaves, and before its reply arrives.
    store.intercept = (method, _, body) => {
      const isStart = (body?.length ?? 0) >= START_BYTES;
      if (this.isCalm || !random.chance(isStart ? 0.15 : method === "create" ? 0.005 : 0.002))
        return 0;
      if (isStart && random.chance(0.4)) return this.#delayStart(machine);
      const ms = this.#freeze(machine);
      return random.chance(0.6) ? ms : 0;
    };
    this.machines.add(machine);
    process.onKill(() => {
      this.#noteWalls();
      this.machines.delete(machine);
    });
    return machine;
  }

  /** Runs a task of a process, and reports any error. */
  spawn(machine: Machine, task: () => Promise<void>): void {
    machine.after(0, () => {
      task().catch((error) =>
        this.report("errors", `${machine.process.name}: ${messageOf(error)}`),
      );
    });
  }

  report(checker: string, text: string): void {
    this.#problems.push({ checker, text, operations: [] });
  }

  /** Records a write after the write `parent`, and returns its number. */
  addWrite(parent: number, wall: number): number {
    const keys = [0, 1 + this.random.below(KEYS - 1), 1 + this.random.below(KEYS - 1)];
    return this.history.writes.push({ parent, keys, wall });
  }

  keysOf(write: number): readonly number[] {
    return this.history.writes[write - 1]!.keys;
  }

  noteStored(write: number): void {
    this.#noteWalls();
    this.history.stored.push({ write, at: this.world.nowMs, wall: this.#highestWall + LEAD_MS });
  }

  /** Restores the time that a writer returns for a mark after the write `last`. */
  checkMark(marked: Promise<number | undefined>, last: number | undefined): void {
    void marked.then((time) => {
      if (time === undefined) return;
      if (last !== undefined) this.noteStored(last);
      this.spawn(this.#auditor, () => this.#restore(time, last));
    });
  }

  /** Harms a process in a way that all roles share. */
  harm(machine: Machine): void {
    const { world, random } = this;
    const { process, store } = machine;
    const kinds = [
      "freeze",
      "freeze",
      "outage",
      "outage",
      "outage of writes",
      "clock step",
    ] as const;
    const kind = random.pick(kinds);
    const until = world.nowMs + random.between(0, random.pick([14_000, 40_000]));
    if (kind === "freeze") this.#freeze(machine);
    else if (kind === "outage") store.downUntil = until;
    else if (kind === "outage of writes") {
      store.readOnlyUntil = until;
      // A crash loses the most at the end of an outage during which the writer had its lease.
      const crash = () => this.isCalm || process.kill();
      if (random.chance(0.4)) world.schedule(until - world.nowMs, "crash", crash);
    } else if (this.history.hasClockSteps) {
      this.#noteWalls();
      process.clock.jump(world.nowMs, random.between(-30_000, 30_000));
    } else return;
    world.sometimes.hit(kind);
  }

  /** Calls `fault` at random times, and restores in the meantime. Then it ends all faults. */
  async runFaults(fault: () => void): Promise<void> {
    const { world, random } = this;
    this.spawn(this.#auditor, () => this.#audit());
    while (world.nowMs < FAULTS_MS) {
      await world.advance(random.between(0, 12_000));
      fault();
    }
    this.isCalm = true;
    for (const { store } of this.machines) store.roughness = 0;
  }

  /** Reports a problem unless `condition` becomes true. */
  async expect(what: string, condition: () => boolean): Promise<void> {
    if (await this.world.until(condition, RECOVERY_MS)) return;
    this.report("liveness", `${what} after the faults had ended`);
  }

  /** Restores the final state, and checks the history. */
  async finish(): Promise<Problem[]> {
    let isDone = false;
    this.spawn(this.#auditor, () => this.#restoreLatest().finally(() => (isDone = true)));
    await this.expect("no restore", () => isDone);
    for (const { process, error } of this.world.failures) {
      this.report("errors", `${process}: ${messageOf(error)}`);
    }
    return [...checkBucket(this.history), ...this.#problems];
  }

  #freeze(machine: Machine): number {
    const { random } = this;
    if (machine.process.isPaused) return 0;
    const ms = random.between(0, random.pick([20_000, 90_000]));
    machine.freeze(ms, !this.history.hasClockSteps && random.chance(0.3));
    return ms;
  }

  /** Lets the old writer recover, and pauses its successor until its slot has been collected. */
  #delayStart(machine: Machine): number {
    if (machine.process.isPaused) return 0;
    for (const { store } of this.machines) store.downUntil = store.readOnlyUntil = 0;
    machine.freeze(3 * RETENTION_MS);
    return 3 * RETENTION_MS;
  }

  #noteWalls(): void {
    for (const machine of this.machines) {
      this.#highestWall = Math.max(this.#highestWall, machine.now());
    }
  }

  async #audit(): Promise<void> {
    const auditor = this.#auditor;
    const { random } = this;
    for (;;) {
      await auditor.sleep(random.between(0, 16_000));
      if (this.isCalm) return;
      await this.#restoreLatest();
      const { periods, damagedObjects } = await inspectBucket(auditor.bucket);
      if (damagedObjects.length > 0) this.report("restorable", `damage: ${damagedObjects}`);
      if (periods.length === 0) continue;
      if (periods.length > 1) this.world.sometimes.hit("gap between periods");
      const { from, to } = random.pick(periods);
      await this.#restore(random.pick([from, to, Math.round(random.between(from, to))]));
    }
  }

  async #restoreLatest(): Promise<void> {
    const table = new SimTable(this.#auditor);
    const since = this.world.nowMs;
    // A bucket without a restorable state counts as an empty table.
    await loadAt(this.#auditor.bucket, table).catch((error) => {
      // The checkers decide whether the state before a gap is recent enough.
      if (hasCode(error, "BUCKET_GAP")) return;
      if (!hasCode(error, "BUCKET_TIME")) throw error;
      table.reset();
    });
    this.history.loads.push({ by: "a restore", values: table.values, since });
    this.noteStored(table.values[0]!);
  }

  /** Restores a time that has been reported as restorable. */
  async #restore(at: number, exactly?: number): Promise<void> {
    const table = new SimTable(this.#auditor);
    const since = this.world.nowMs;
    try {
      // A restore point must be accepted even in a late period.
      await loadAt(this.#auditor.bucket, table, { at, allowsOlder: exactly === undefined });
    } catch (error) {
      this.#noteWalls();
      const mayBeCollected = at < this.#highestWall - RETENTION_MS;
      if (!hasCode(error, "BUCKET_TIME") || !mayBeCollected)
        this.report("restorable", messageOf(error));
      return;
    }
    this.world.sometimes.hit(exactly === undefined ? "restore to a time" : "restore to a mark");
    const by = `a restore to ${at}`;
    // The final state must stay the last load.
    this.history.loads.unshift({ by, values: table.values, since, wall: at, exactly });
  }
}
