// Processes compete for one home, while they are deployed, stopped, killed, paused and cut off.
import { type Home, openHome } from "../../../src/bucket/home.ts";
import type { Rank } from "../../../src/bucket/takeover.ts";
import type { Machine } from "./machine.ts";
import { RETENTION_MS, type Scene } from "./scene.ts";
import { SimTable } from "./table.ts";

const MAX_PROCESSES = 4;
const GRACE_MS = 10_000;
const RANKS: readonly Rank[] = ["successor", "standby", "outsider"];

interface Instance {
  readonly machine: Machine;
  home?: Home | undefined;
  isStopping: boolean;
}

export class HomeRun {
  readonly #scene: Scene;
  readonly #isSynchronous: boolean;
  readonly #hasStandbys: boolean;
  #instances: Instance[] = [];
  #lastReplyAt = 0;

  constructor(scene: Scene, isSynchronous: boolean, hasStandbys: boolean) {
    this.#scene = scene;
    this.#isSynchronous = isSynchronous;
    this.#hasStandbys = hasStandbys;
  }

  async run(): Promise<void> {
    const scene = this.#scene;
    const { world } = scene;
    this.#add(false);
    await scene.runFaults(() => this.#fault());
    const expectService = (what: string) => {
      const since = world.nowMs;
      return scene.expect(what, () => this.#lastReplyAt > since);
    };
    this.#add(false);
    // The processes that are still paused must wake before the history ends.
    await scene.expect("a pause", () => [...scene.machines].every((m) => !m.process.isPaused));
    await world.advance(5000);
    await expectService("no writer");
    for (const { machine } of this.#instances) machine.process.kill();
    this.#add(false);
    await expectService("no new writer");
    for (const { machine } of this.#instances) machine.process.kill();
    await world.advance(1000);
  }

  #fault(): void {
    const scene = this.#scene;
    const { random, world } = scene;
    this.#instances = this.#instances.filter(({ machine }) => machine.process.isAlive);
    const running = this.#instances.filter(({ isStopping }) => !isStopping);
    const writers = running.filter(({ home }) => home !== undefined);
    const target = random.pick(writers.length > 0 && random.chance(0.6) ? writers : running);
    const luck = random.fraction();
    if (running.length < 2 || (luck < 0.25 && running.length < MAX_PROCESSES)) {
      this.#add(random.chance(0.5));
    } else if (luck < 0.33) target.machine.process.kill();
    else if (luck < 0.43) {
      const { machine } = target;
      target.isStopping = true;
      const hasSuccessor = this.#hasStandbys && random.chance(0.7);
      machine.after(0, () => void (target.home?.release(hasSuccessor) ?? machine.process.kill()));
      world.schedule(GRACE_MS, "end of grace", () => machine.process.kill());
    } else scene.harm(target.machine);
  }

  #add(wantsHandover: boolean): void {
    const instance = { machine: this.#scene.addMachine(), isStopping: false };
    this.#instances.push(instance);
    this.#scene.spawn(instance.machine, () => this.#live(instance, wantsHandover));
  }

  async #live(instance: Instance, wantsHandover: boolean): Promise<void> {
    const { world, random, history } = this.#scene;
    const { machine } = instance;
    const { name } = machine.process;
    for (let isFirst = true; !instance.isStopping; isFirst = false) {
      const table = new SimTable(machine);
      table.pagePauseMs = random.pick([1, 300]);
      const refusesUntil = world.nowMs + random.pick([0, 0, 30_000]);
      const asksFrom = world.nowMs + random.pick([0, 0, 15_000]);
      // Several processes may believe that they are the successor.
      const rank = this.#hasStandbys ? random.pick(RANKS) : "standby";
      const home = await openHome(machine.bucket, {
        writer: { description: name },
        loaded: table,
        archive: () => table,
        isSynchronous: this.#isSynchronous,
        retentionMs: RETENTION_MS,
        wantsHandover: wantsHandover && isFirst,
        refusesHandover: () => world.nowMs < refusesUntil,
        mayAsk: () => world.nowMs >= asksFrom,
        rank: () => rank,
      });
      instance.home = home;
      world.sometimes.hit("takeover");
      const values = [...table.values];
      let isChecked = false;
      let acknowledged = 0;
      void this.#serve(machine, home, table, (write, ranAt) => {
        // A process that was paused in its takeover may be stale, but then it must never reply.
        if (!isChecked) history.loads.push({ by: name, values, since: ranAt });
        isChecked = true;
        acknowledged = Math.max(acknowledged, write);
      });
      const end = await home.ended;
      instance.home = undefined;
      world.sometimes.hit(end);
      if (end === "failed") throw new Error(machine.bucket.counters.lastError?.message);
      if (end !== "fenced") {
        await machine.sleep(10);
        this.#scene.noteStored(acknowledged);
      }
    }
    machine.process.kill();
  }

  /** Runs requests whatever the state of the home, and replies as a HeldStream does. */
  async #serve(
    machine: Machine,
    home: Home,
    table: SimTable,
    onReply: (lastWrite: number, startedAt: number) => void,
  ): Promise<void> {
    const scene = this.#scene;
    const { world, random, history } = scene;
    const writer = home.head.term;
    const startedAt = world.nowMs;
    let isSynchronous = this.#isSynchronous;
    let isOver = false;
    void home.ended.then(() => (isOver = true));
    while (!isOver) {
      await machine.sleep(random.between(0, random.chance(0.03) ? 9000 : 400));
      if (random.chance(0.02)) scene.checkMark(home.markRestorePoint(), table.values[0]);
      if (this.#hasStandbys && !isSynchronous && random.chance(0.01)) {
        world.sometimes.hit("became synchronous");
        home.makeSynchronous();
        isSynchronous = true;
      }
      const isWrite = !home.refusesWrites && random.chance(0.6);
      const write = isWrite ? await this.#write(machine, home, table) : undefined;
      const last = table.values[0]!;
      const ranAt = world.nowMs;
      const mustBeStored = isSynchronous;
      const reply = () => {
        history.replies.push({ writer, ranAt, repliedAt: world.nowMs, write });
        this.#lastReplyAt = ranAt;
        onReply(last, startedAt);
        if (mustBeStored) scene.noteStored(last);
      };
      if (home.isSettled) reply();
      else
        home.whenSettled((_, isKept) => (isKept ? reply() : world.sometimes.hit("reply dropped")));
      if (random.chance(0.1)) void home.whenStored().then((is) => is && scene.noteStored(last));
    }
  }

  async #write(machine: Machine, home: Home, table: SimTable) {
    const scene = this.#scene;
    const { random, world } = scene;
    const number = scene.addWrite(table.values[0]!, machine.now());
    const keys = scene.keysOf(number);
    const clock = machine.monotonic();
    table.write(keys.slice(0, 1), number);
    if (random.chance(0.02)) {
      table.isHeld = true;
      if (random.chance(0.3)) scene.checkMark(home.markRestorePoint(false), undefined);
      await machine.sleep(random.between(0, 1500));
      table.isHeld = false;
    }
    table.write(keys.slice(1), number, random.chance(0.03) ? 300 : undefined);
    if (!scene.isCalm && random.chance(home.state === "closing a gap" ? 0.1 : 0.01)) {
      world.sometimes.hit("gap in a home");
      table.loseChanges();
    }
    return { number, clock };
  }
}
