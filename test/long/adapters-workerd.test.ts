// ioredis and @upstash/redis with a Durable Object in workerd, from a Worker and from outside.
import { fileURLToPath } from "node:url";
import { Redis as Upstash } from "@upstash/redis";
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { ioredisOptions, upstashRequester } from "../../src/adapters/node-adapters.ts";
import { testDirectory } from "../system/helpers/certificates.ts";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { until } from "../system/helpers/until.ts";
import { workerStarter } from "./package/workerd.ts";

it("connects both clients to a Durable Object", async (context) => {
  const script = fileURLToPath(new URL("../smoke/worker-adapters/worker.mjs", import.meta.url));
  const [port] = (await freePorts(1)) as [number];
  const worker = (await workerStarter(context, { script, port, folder: testDirectory() }))();
  onTestFinished(async () => {
    worker.process.kill("SIGKILL");
    await worker.ended;
  });
  const url = `ws://:secret@127.0.0.1:${port}/client`;
  const upstash = new Upstash(upstashRequester(url));
  await until(
    async () => (await upstash.ping().catch(() => {})) === "PONG",
    () => worker.stderr,
  );
  const seenAt = async (path: string) => (await fetch(`http://127.0.0.1:${port}${path}`)).json();

  expect(await seenAt("/ioredis")).toEqual({
    transaction: [
      [null, "OK"],
      [null, 2],
    ],
    message: ["news", "hello"],
    popped: ["jobs", "job"],
    large: 3_000_000,
    quit: ["OK", "OK", "OK"],
  });
  expect(await seenAt("/upstash")).toEqual({
    message: [{ channel: "events", message: { id: 1 } }],
    together: ["OK", { name: "Zoë" }],
    transaction: [1, 1.5],
  });
  expect(await seenAt("/mistakes")).toEqual({
    wrongPassword: expect.stringContaining("WRONGPASS"),
    noPassword: expect.stringContaining("NOAUTH"),
    namespace: expect.stringContaining("pass one of its objects"),
  });

  const redis = new Redis(ioredisOptions(url));
  onTestFinished(() => redis.disconnect());
  expect(await redis.get("n")).toBe("2");
  await expect.poll(() => redis.publish("news", "anyone?")).toBe(0);
  // The object notices that an HTTP subscriber has left only when it next writes to it.
  await expect.poll(() => redis.publish("events", "anyone?")).toBe(0);
});
