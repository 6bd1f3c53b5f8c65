// An instance that increments a counter and prints each acknowledged value. Arguments: the bucket, the
// secret, and what its shutdown does: "finish", "hang", or "none" without handleSignals().
import { writeSync } from "node:fs";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { joinCluster } from "../../../dist/lib/node.js";

const [bucket, secret, shutdown] = process.argv.slice(2);
// In this mode, only an orderly stop stores the last writes.
const node = await joinCluster({ bucket, secret, bucketSync: "everysec" });
let isStopping = false;
let counting;
if (shutdown !== "none") {
  node.handleSignals(() => {
    isStopping = shutdown === "finish";
    return counting;
  });
}
await node.ready();
writeSync(1, `${node.status().role}\n`);
counting = (async () => {
  for (; !isStopping; await sleep(25)) writeSync(1, `${await node.execute(["INCR", "count"])}\n`);
})();
