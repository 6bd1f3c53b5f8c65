// An application instance for fleet.ts. It writes continuously, and reports every result.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { joinCluster } from "ringlet/node";

const { name, addresses, pauseMs, ...options } = JSON.parse(process.argv[2]);
const node = await joinCluster({
  data: false,
  ...options,
  ...(addresses && { discover: () => readFileSync(addresses, "utf8") }),
  ...(options.bootstrap && { bootstrap: { claim: () => true } }),
});
const report = (event) => new Promise((sent) => process.send(event, sent));
const now = () => Number(process.hrtime.bigint() / 1000n);
let isRunning = true;

async function repeat(step) {
  for (let turn = 1; isRunning; turn++) {
    await step(turn).catch((error) => report({ error: `${error.code}: ${error.message}` }));
    await sleep(pauseMs);
  }
}

async function write(turn) {
  const startedAt = now();
  await node.set(`${name}:${turn}`, "written");
  await node.execute(["INCR", "total"]);
  await report({ written: `${name}:${turn}`, waitedMs: (now() - startedAt) / 1000 });
}

/** The lock has no expiry, so two holders at once can only result from a lost write. */
async function lock() {
  if (!(await node.set("lock", name, { nx: true }))) return;
  const from = now();
  await sleep(20);
  await report({ held: [from, now()] });
  await node.del("lock");
}

process.on("disconnect", () => process.exit(1));
process.on("message", async ({ id, command }) => {
  const ask = async () =>
    command
      ? node.execute(command, { as: "text" })
      : { ...node.status(), health: await node.health() };
  await report({ id, answer: await ask().catch(String) });
});
await node.ready();
const work = Promise.all([repeat(write), options.strict && repeat(lock)]);
process.on("SIGTERM", async () => {
  isRunning = false;
  await work;
  await node.close({ timeoutMs: 100_000 });
  process.exit(0);
});
await report({ isReady: true });
