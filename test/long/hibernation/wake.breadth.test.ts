// Measures the processor time of a wake after real hibernation, with 1 MiB of data.
import { createHmac } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { POLL, RawClient, startWorker } from "./harness.ts";

const SOCKETS = 1000;
const ROUNDS = 11;
/** The platform hibernates an object after 10 s. */
const ASLEEP_MS = 10_500;
const TIMEOUT_MS = 300_000;
const TICKET_KEY = "a-ticket-key-of-at-least-thirty-two-bytes";

function ticketOf(index: number): string {
  const part = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url");
  const ringlet = { read: ["news", `room:${index}:*`], write: [`room:${index}:*`] };
  const claims = { exp: Math.floor(Date.now() / 1000) + 3600, sub: `user-${index}`, ringlet };
  const text = `${part({ alg: "HS256" })}.${part(claims)}`;
  return `${text}.${createHmac("sha256", TICKET_KEY).update(text).digest("base64url")}`;
}

const follow = (index: number) => [
  "HELLO 3",
  "RINGLET RESUME",
  `RINGLET CHANGES PREFIX room:${index}:`,
];

/** The commands that each socket of an object has run, by the name of the object. */
const OBJECTS: Readonly<Record<string, ((index: number) => string[]) | undefined>> = {
  "no-sockets": undefined,
  "logged-in": () => ["AUTH secret"],
  subscribed: (index) => ["AUTH secret", "HELLO 3", `SUBSCRIBE news room:${index % 100}`],
  following: (index) => ["AUTH secret", ...follow(index)],
  "with-tickets": (index) => [`AUTH ${ticketOf(index)}`, ...follow(index)],
};

it("wakes with 1 MiB of data and 1,000 sockets", { timeout: TIMEOUT_MS }, async (context) => {
  const worker = await startWorker(context);
  onTestFinished(() => worker.stop());
  const names = Object.keys(OBJECTS);
  const value = "v".repeat(100);
  const run = async (name: string, command: string[]) => {
    const response = await fetch(`http://${worker.address}/real/${name}/`, {
      method: "POST",
      headers: { authorization: "Bearer secret" },
      body: JSON.stringify(command),
    });
    return ((await response.json()) as { result: unknown }).result;
  };
  for (const [name, commands] of Object.entries(OBJECTS)) {
    const pairs = Array.from({ length: 10_000 }, (_, index) => [`key:${index}`, value]);
    await run(name, ["MSET", ...pairs.flat()]);
    const url = `ws://${worker.address}/real/${name}/client`;
    // workerd does not hibernate an object that has accepted two WebSockets at the same time.
    for (let index = 0; commands !== undefined && index < SOCKETS; index++) {
      await RawClient.open(url, ...commands(index));
    }
  }

  const idle = () => expect.poll(async () => (await worker.status()).timers, POLL).toBe(0);
  const times = names.map((): number[] => []);
  for (let round = 0; round < ROUNDS; round++) {
    await idle();
    await sleep(ASLEEP_MS);
    for (const [index, name] of names.entries()) {
      const before = worker.cpuMs();
      expect(await run(name, ["GET", "key:7"])).toBe(value);
      times[index]!.push(worker.cpuMs() - before);
      await idle();
    }
  }
  const { constructed } = await worker.status();
  expect(constructed.length).toBeGreaterThanOrEqual(names.length * (ROUNDS + 1));
  for (const [index, name] of names.entries()) {
    const sockets = OBJECTS[name] === undefined ? 0 : SOCKETS;
    expect(await run(name, ["INFO", "clients"])).toContain(`connected_clients:${sockets + 1}\r`);
    const sorted = times[index]!.sort((one, other) => one - other).map((ms) => ms.toFixed(1));
    console.log(`${name}: median ${sorted[ROUNDS >> 1]} ms of ${sorted.join(", ")}`);
  }
});
