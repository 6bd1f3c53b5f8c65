/**
 * The members of a cluster apply one sequence of writes, each with its own lag, and all try to back
 * it up. They restart, stop, and are paused and cut off. Nodes with other data use the same bucket.
 */
import { Backup } from "../../../src/bucket/backup.ts";
import type { Machine } from "./machine.ts";
import { RETENTION_MS, type Scene } from "./scene.ts";
import { SimTable } from "./table.ts";

const MAX_MEMBERS = 3;
/** More than any two clocks differ by in a run without clock steps, in ms. */
const SKEW_MS = 12_000;

interface Member {
  readonly machine: Machine;
  readonly table: SimTable;
  readonly backup: Backup;
  isStopping?: boolean;
}

export class BackupRun {
  readonly #scene: Scene;
  #members: Member[] = [];
  #committed = 0;
  #isWriting = true;
  #hasBackup = false;

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  async run(): Promise<void> {
    const scene = this.#scene;
    const { world } = scene;
    this.#commitLater(world.process("log"));
    this.#add();
    await scene.runFaults(() => this.#fault());
    this.#add();
    await scene.expect("a pause", () => [...scene.machines].every((m) => !m.process.isPaused));
    this.#isWriting = false;
    // A writer that has been replaced finds out within a few seconds, once it reaches the bucket.
    await scene.expect("an outage", () => [...scene.machines].every((m) => m.store.isUp));
    await world.advance(10_000);
    const isCurrent = ({ machine, table, backup }: Member) =>
      machine.process.isAlive &&
      table.raftIndex === this.#committed &&
      backup.state === "current" &&
      backup.statistics.lagMs === 0 &&
      backup.statistics.pendingBytes === 0;
    await scene.expect("no current backup", () => this.#members.some(isCurrent));
    scene.noteStored(this.#committed);
    await world.advance(1);
  }

  #commitLater(log: Machine["process"]): void {
    const { random } = this.#scene;
    log.after(random.between(0, random.chance(0.03) ? 9000 : 600), () => {
      if (!this.#isWriting) return;
      this.#committed = this.#scene.addWrite(this.#committed, log.now() - SKEW_MS);
      this.#commitLater(log);
    });
  }

  #fault(): void {
    const scene = this.#scene;
    const { random } = scene;
    this.#members = this.#members.filter(({ machine }) => machine.process.isAlive);
    const members = this.#members;
    const writers = members.filter(({ backup }) => ["gap", "current"].includes(backup.state));
    const target = random.pick(writers.length > 0 && random.chance(0.7) ? writers : members);
    const luck = random.fraction();
    if (members.length === 0 || (luck < 0.3 && members.length < MAX_MEMBERS)) this.#add();
    else if (luck < 0.4) target.machine.process.kill();
    else if (luck < 0.5) scene.spawn(target.machine, () => this.#stop(target));
    else if (luck < 0.55 && this.#hasBackup) this.#addStranger();
    else scene.harm(target.machine);
  }

  #add(): void {
    const scene = this.#scene;
    const { random } = scene;
    const machine = scene.addMachine();
    const table = new SimTable(machine);
    table.raftIndex = 0;
    table.pagePauseMs = random.pick([1, 300]);
    table.close();
    scene.spawn(machine, async () => {
      const backup = new Backup(machine.bucket, {
        dataset: "cluster",
        writer: { description: machine.process.name },
        archive: () => table,
        retentionMs: RETENTION_MS,
        raftIndex: () => table.raftIndex!,
        isSoleWriter: random.chance(0.3),
      });
      backup.onChange(() => {
        scene.world.sometimes.hit(`backup: ${backup.state}`);
        this.#hasBackup ||= backup.state === "gap";
        if (backup.state === "refused") scene.report("errors", String(backup.error));
      });
      this.#members.push({ machine, table, backup });
      // A restarted member replays its log, and may lag far behind in the meantime.
      for (let pauseMs = random.pick([0, 20_000]); ; pauseMs = 500) {
        await machine.sleep(random.between(0, pauseMs));
        while (table.raftIndex! < this.#committed) {
          const write = ++table.raftIndex!;
          table.write(scene.keysOf(write), write, random.chance(0.03) ? 100 : undefined);
        }
        if (!scene.isCalm && random.chance(0.005)) table.loseChanges();
        if (!scene.isCalm && random.chance(0.03)) {
          scene.checkMark(backup.markRestorePoint(), table.raftIndex);
        }
      }
    });
  }

  async #stop(member: Member): Promise<void> {
    if (member.isStopping) return;
    member.isStopping = true;
    const { machine, table, backup } = member;
    const last = table.raftIndex!;
    machine.after(10_000, () => backup.close());
    if (await backup.release()) this.#scene.noteStored(last);
    machine.process.kill();
  }

  /** Starts a node that has lost its data, and must not bury the backup. */
  #addStranger(): void {
    const scene = this.#scene;
    const machine = scene.addMachine();
    scene.spawn(machine, async () => {
      const backup = new Backup(machine.bucket, {
        dataset: "other",
        writer: { description: "stranger" },
        archive: () => new SimTable(machine),
        retentionMs: RETENTION_MS,
      });
      await machine.sleep(40_000);
      if (backup.state === "refused") scene.world.sometimes.hit("other dataset refused");
      machine.process.kill();
    });
  }
}
