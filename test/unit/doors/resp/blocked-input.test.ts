/** Tests that the close of a blocked client is noticed behind the input that follows its command. */
import { expect, it } from "vitest";
import { RawClient, startCluster } from "../watch/watched-cluster.ts";

it.each(["strict", "ring"] as const)(
  "a closed client takes no job, although it has sent much more: %s",
  async (mode) => {
    const ring = await startCluster(mode);
    const member = ring.nodes[0]!;
    const [worker, producer] = [await RawClient.connect(ring, member), await ring.connect(member)];
    // Reading pauses while the first command waits for its replicas.
    worker.send("INCR count", "BLPOP jobs 0", ["SET", "key", "x".repeat(2 ** 20)]);
    await ring.settle(200);
    worker.end();
    await ring.settle(200);
    await producer.run("RPUSH jobs job");
    await ring.settle(200);
    expect(await producer.run("LLEN jobs")).toBe(1);
  },
);
