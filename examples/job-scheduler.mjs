// A job scheduler with leader election, on three nodes in one process. The leader assigns the jobs
// and is stopped partway through. Another node takes over, and every job gets exactly one result.
import { setTimeout as sleep } from "node:timers/promises";
import { ClosedError, defineCell, defineMap } from "ringlet/collections";
import { createNode } from "ringlet/node";

/** The current leader and its heartbeat count: { name, beats }. */
const leadership = defineCell({ name: "scheduler/leader", type: "leader@1" });
/** Jobs by ID: { state: "new" | "assigned" | "done", to, result }. */
const jobs = defineMap({ name: "scheduler/jobs", type: "job@1" });

const BEAT_MS = 100;
/** Another node takes over if the leader sends no heartbeat for this long. */
const SILENCE_MS = 1000;

class Scheduler {
  constructor(node, name) {
    this.node = node;
    this.name = name;
    this.isStopped = false;
  }

  async start() {
    this.leader = await leadership.writer(this.node);
    this.jobs = await jobs.writer(this.node);
    // Both loops run until the node is closed.
    this.ended = Promise.all([this.lead(), this.work()].map((part) => part.catch(ignoreClosed)));
  }

  /**
   * Campaigns for leadership, and sends heartbeats while this node leads. compareAndSet() lets only
   * one candidate win, and fails for a leader that has been replaced.
   */
  async lead() {
    let seen;
    let seenAt = performance.now();
    while (!this.isStopped) {
      const current = this.leader.value;
      const beats = `${current?.name} ${current?.beats}`;
      if (beats !== seen) [seen, seenAt] = [beats, performance.now()];
      const isMine = current?.name === this.name;
      if (isMine || current === undefined || performance.now() - seenAt > SILENCE_MS) {
        const next = { name: this.name, beats: (current?.beats ?? 0) + 1 };
        const { swapped } = await this.leader.compareAndSet(current, next);
        if (swapped && !isMine) console.log(`${this.name} leads`);
        // stop() may have been called while compareAndSet was waiting.
        if (swapped && !this.isStopped) await this.assignJobs();
      }
      await sleep(BEAT_MS);
    }
  }

  /** Assigns new jobs, and the jobs of failed nodes, round-robin to the nodes that are up. */
  async assignJobs() {
    const up = this.node.members().filter(({ state }) => state === "up");
    const names = up.map(({ member }) => member.rack);
    let turn = 0;
    for (const [id, job] of this.jobs) {
      const isLost = job.state === "assigned" && !names.includes(job.to);
      if (job.state !== "new" && !isLost) continue;
      await this.jobs.compareAndSet(id, job, {
        state: "assigned",
        to: names[turn++ % names.length],
      });
    }
  }

  /** Runs this node's jobs. A result is stored only if the job has not been reassigned. */
  async work() {
    for await (const { type, key, value } of this.jobs.changes({ from: 0 })) {
      const changed = type === "reset" ? [...this.jobs] : [[key, value]];
      for (const [id, job] of changed) {
        if (job?.state !== "assigned" || job.to !== this.name) continue;
        await sleep(20);
        await this.jobs.compareAndSet(id, job, { ...job, state: "done", result: id.length });
      }
    }
  }

  async stop() {
    this.isStopped = true;
    await this.node.close();
    await this.ended;
  }
}

function ignoreClosed(error) {
  if (!(error instanceof ClosedError)) throw error;
}

const host = "127.0.0.1";
const port = Number(process.argv[2] ?? 7201);
const racks = ["rack1", "rack2", "rack3"];
const seeds = racks.map((rack, i) => `${host}:${port + i}:${rack}:localdc:0`);
const schedulers = [];
try {
  for (const [i, rack] of racks.entries()) {
    const cluster = { rack, tokens: "0", listen: { host, port: port + i }, seeds };
    // This log level hides the warning that the jobs, which are only in memory, are lost at the end.
    const options = { data: false, logLevel: "error", listen: { host, port: 0 }, cluster };
    schedulers.push(new Scheduler(await createNode(options), rack));
  }
  // Jobs go only to members that are up, so wait until all three can take their share.
  const seesAll = ({ node }) => node.members().every(({ state }) => state === "up");
  while (!schedulers.every(seesAll)) await sleep(10);
  await Promise.all(schedulers.map((scheduler) => scheduler.start()));

  const first = await schedulers[0].leader.when.is((leader) => leader !== undefined);
  const leading = schedulers.find(({ name }) => name === first.name);
  const other = schedulers.find((scheduler) => scheduler !== leading);
  const isDone = (count) => (map) =>
    [...map].filter(([, { state }]) => state === "done").length >= count;

  await other.jobs.setAll(Array.from({ length: 30 }, (_, i) => [`job/${i}`, { state: "new" }]));
  await other.jobs.when.is(isDone(5));
  await leading.stop();
  console.log(`${leading.name} is stopped`);
  await other.jobs.when.is(isDone(30));
  console.log("all 30 jobs are done");
} finally {
  await Promise.all(schedulers.map((scheduler) => scheduler.stop()));
}
