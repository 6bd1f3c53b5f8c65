// An application for the tests of stopping. It prints each step that it reaches.
import cluster from "node:cluster";
import { setTimeout as sleep } from "node:timers/promises";
import { joinCluster } from "ringlet/node";

const { options, shutdown, limits, isPrimary } = JSON.parse(process.argv[2]);

async function run() {
  const bootstrap = options.bootstrap && { claim: () => true };
  // Without a logger, a slow start would cause a warning on standard error.
  const node = await joinCluster({ ...options, bootstrap, logLevel: "silent" });
  const shutdowns = {
    async finishes() {
      await sleep(1300);
      await node.ready();
      await node.set("last write", `ready: ${node.status().isReady}`);
    },
    throws() {
      throw new Error("the shutdown is broken");
    },
    hangs() {
      // These commands reject, unhandled, once the instance has closed its connections.
      setInterval(() => node.get("key"), 20);
      return new Promise(() => {});
    },
    exits: () => process.exit(0),
  };
  if (shutdown === "own handler") {
    process.on("SIGTERM", async () => {
      await sleep(100);
      console.log(`still ready: ${node.status().isReady}`);
      process.exit(7);
    });
  } else if (shutdown !== "unhandled") node.handleSignals(undefined, limits);
  console.log("started");
  await node.ready();
  if (shutdown in shutdowns) node.handleSignals(shutdowns[shutdown]);
  await node.set("key", "value");
  console.log("ready");
}

if (isPrimary && cluster.isPrimary) cluster.fork();
else await run();
