import { randomUUID } from "node:crypto";
import { Queue, Worker } from "bullmq";
import { RedisStore } from "connect-redis";
import express from "express";
import session from "express-session";
import { createClient } from "redis";
import { ioredisOptions } from "ringlet/adapters";
import { joinCluster } from "ringlet/node";

const { env } = process;
const node = await joinCluster({
  discover: env.DISCOVER,
  secret: env.CLUSTER_SECRET,
  // Set BOOTSTRAP only for the first deployment, to the number of instances.
  bootstrap: env.BOOTSTRAP ? { expect: Number(env.BOOTSTRAP) } : false,
  data: env.DATA || false, // without a directory, the data is lost when all instances stop
  listen: "127.0.0.1:0", // a local port for node-redis
  dynListen: env.PEER_LISTEN, // default: 0.0.0.0:8101
  statsListen: env.STATS_LISTEN, // serves /metrics
  machine: env.MACHINE,
  logLevel: "info",
});

// An instance can own data before it is ready, so handle the signals first.
node.handleSignals();
await node.ready();

const client = createClient({ url: node.url });
const connection = ioredisOptions(node);
const queue = new Queue("emails", { connection });
const worker = new Worker("emails", async (job) => `sent to ${job.data.to}`, { connection });
// The clients report the crash of an owner, and then reconnect.
for (const emitter of [client, queue, worker]) emitter.on("error", console.error);
await client.connect();

const app = express();
app.get("/readyz", (_, response) => {
  const status = node.status();
  response.status(status.isReady ? 200 : 503).json(status);
});
const store = new RedisStore({ client });
app.use(session({ store, secret: env.SESSION_SECRET, resave: false, saveUninitialized: false }));
app.get("/", (request, response) => {
  request.session.visits = (request.session.visits ?? 0) + 1;
  response.json({ visits: request.session.visits });
});
app.post("/emails/:to", async (request, response) => {
  // With an ID, a command that ioredis sends again after a crash adds no second job.
  const job = await queue.add("welcome", request.params, { jobId: randomUUID() });
  response.json({ id: job.id });
});
app.get("/emails/:id", async (request, response) => {
  response.json({ state: await queue.getJobState(request.params.id) });
});
const server = app.listen(env.PORT ?? 3000, env.HOST);

// This runs before the handover. The timeout covers both, and must fit into the grace period.
node.handleSignals(stopApplication, { timeoutMs: 50_000 });

async function stopApplication() {
  await Promise.all([new Promise((done) => server.close(done)), worker.close()]);
  await Promise.allSettled([queue.close(), client.close()]);
}
