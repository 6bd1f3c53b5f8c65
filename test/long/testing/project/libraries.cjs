// Runs libraries on replaced clients, in a project that has @redis/client but not `redis`.
const assert = require("node:assert/strict");
const { Queue, QueueEvents, Worker } = require("bullmq");
const { connectionsDuring } = require("./decoy.cjs");

module.exports = ({ it, createKeyv, Cluster, realClient }) => {
  it("runs @keyv/redis on a client, a cluster and Sentinel", async () => {
    const connections = await connectionsDuring(async (address, url) => {
      const sentinel = { name: "main", sentinelRootNodes: [address] };
      for (const options of [url, { rootNodes: [{ url }] }, sentinel]) {
        const keyv = createKeyv(options);
        await keyv.set("k", "v");
        assert.equal(await keyv.get("k"), "v");
      }
    });
    assert.equal(connections, 0);
  });

  it("runs BullMQ on a Cluster", async () => {
    const connections = await connectionsDuring(async (address) => {
      const options = { connection: new Cluster([address]) };
      const queue = new Queue("{jobs}", options);
      const events = new QueueEvents("{jobs}", { ...options, lastEventId: "0" });
      const worker = new Worker("{jobs}", async ({ data }) => data * 2, options);
      const [job] = await queue.addBulk([{ name: "double", data: 21, opts: { delay: 10 } }]);
      assert.equal(await job.waitUntilFinished(events), 42);
      assert.equal((await queue.getWorkers()).length, 1);
      await Promise.all([worker.close(), events.close(), queue.close()]);
    });
    assert.equal(connections, 0);
  });

  it("lets the copy of a real client reach the decoy", async () => {
    const connections = await connectionsDuring((address) => {
      const socket = { ...address, reconnectStrategy: false };
      return realClient
        .createClient({ socket })
        .duplicate({ socket })
        .on("error", () => {})
        .connect();
    });
    assert.equal(connections, 1);
  });
};
