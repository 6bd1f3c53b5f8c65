// Jobs that run on the nodes of a cluster, given out by a leader that the nodes elect among themselves. Three nodes in this
// process, of which the leader is stopped half-way: another one takes over, no job is lost, and each has one result.
import { setTimeout as sleep } from "node:timers/promises";
import { ClosedError, defineCell, defineMap } from "ringlet/collections";
import { createNode } from "ringlet/node";

/** Who gives out jobs, and how often that one has said so: { name, beats }. */
const leadership = defineCell({ name: "scheduler/leader", type: "leader@1" });
/** By id: { state: "new" | "given" | "done", to, result }. */
const jobs = defineMap({ name: "scheduler/jobs", type: "job@1" });

const BEAT_MS = 100;
/** A leader that is silent for so long has lost its place. */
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
    // Both go on until the node is closed.
    this.ended = Promise.all([this.lead(), this.work()].map((part) => part.catch(ignoreClosed)));
  }

  /** Every node tries to lead; compareAndSet lets one of them through, and tells a leader that it is none any more. */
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
        if (swapped && !this.isStopped) await this.giveOut();
      }
      await sleep(BEAT_MS);
    }
  }

  /** New jobs, and those of nodes that are gone, go to the nodes that are up, in turn. */
  async giveOut() {
    const up = this.node.members().filter(({ state }) => state === "up");
    const names = up.map(({ member }) => member.rack);
    let turn = 0;
    for (const [id, job] of this.jobs) {
      const isLost = job.state === "given" && !names.includes(job.to);
      if (job.state !== "new" && !isLost) continue;
      await this.jobs.compareAndSet(id, job, { state: "given", to: names[turn++ % names.length] });
    }
  }

  /** Does what it is given. A result counts only while the job is still this node's. */
  async work() {
    for await (const { type, key, value } of this.jobs.changes({ from: 0 })) {
      const given = type === "reset" ? [...this.jobs] : [[key, value]];
      for (const [id, job] of given) {
        if (job?.state !== "given" || job.to !== this.name) continue;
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
    schedulers.push(new Scheduler(await createNode({ listen: { host, port: 0 }, cluster }), rack));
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
