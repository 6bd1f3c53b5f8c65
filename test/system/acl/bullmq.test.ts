// BullMQ with credentials that are limited to its key prefix.
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { SignJWT } from "jose";
import { expect, it } from "vitest";
import { loadPackage } from "../adapters/nodes.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { connect, MODES } from "./nodes.ts";

const SECRET = "0123456789abcdef".repeat(4);

const ticket = () =>
  new SignJWT({ ringlet: { read: ["bull:*"], write: ["bull:*"] } })
    .setProtectedHeader({ alg: "HS256" })
    .setExpirationTime("1h")
    .sign(new TextEncoder().encode(SECRET));

it.for([
  ["a ticket", "a standalone node"],
  ["a ticket", "a strict cluster"],
  ["a user", "a strict cluster"],
] as const)("%s limited to a prefix runs jobs on %s", async ([kind, mode], context) => {
  const { Queue, Worker, QueueEvents } = loadPackage(context, "bullmq");
  const ticketKeysFile = join(testDirectory(), "secret");
  writeFileSync(ticketKeysFile, SECRET);
  const node = (await MODES[mode]({ ticketKeys: ticketKeysFile, requirepass: "root" })).at(-1)!;
  const admin = connect(node, "default", "root").send;
  expect(await admin("ACL SETUSER jobs on >pw ~bull:* +@all -@admin")).toBe("OK");
  const login =
    kind === "a user" ? { username: "jobs", password: "pw" } : { password: await ticket() };
  const connection = { ...node.address, ...login };

  const queue = new Queue("numbers", { connection });
  const events = new QueueEvents("numbers", { connection });
  const worker = new Worker("numbers", async (job) => job.data * 2, { connection });
  const outside = new Queue("numbers", { connection, prefix: "other" });
  const errors: unknown[] = [];
  for (const each of [worker, events, queue]) each.on("error", (error) => errors.push(error));
  outside.on("error", () => {});
  await Promise.all([events.waitUntilReady(), once(worker, "ready")]);

  const job = await queue.add("double", 21, { delay: 20 });
  expect(await job.waitUntilFinished(events)).toBe(42);
  await expect(outside.add("double", 1)).rejects.toThrow(/NOPERM/);
  expect(await admin("KEYS other:*")).toEqual([]);
  for (const each of [worker, events, queue, outside]) await each.close();
  expect(errors).toEqual([]);
});
