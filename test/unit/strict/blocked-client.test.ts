// Clients of one member that wait at a key.
import { expect, it } from "vitest";
import { RespWriter } from "../../../src/codec/resp-writer.ts";
import { BlockedClient, type BlockedParts } from "../../../src/strict/blocked-client.ts";
import { Member } from "./machine-under-test.ts";

const ENCODER = new TextEncoder();
const DECODER = new TextDecoder();
const settle = () => new Promise((resolve) => setImmediate(resolve));

it("keeps its place among the others when it tries again by itself", async () => {
  const member = new Member().begin();
  const timers: (() => void)[] = [];
  const parts = {
    machine: member.machine,
    runtime: { after: (_: number, task: () => void) => timers.push(task) && { cancel() {} } },
    clients: { setWaiting() {} },
    attempt: async (words: readonly Uint8Array[]) => {
      // As the log does, it runs nothing at once.
      await null;
      return member.attempt(words.map((word) => DECODER.decode(word)).join(" "));
    },
  } as unknown as BlockedParts;
  const served: string[] = [];
  for (const [id, name] of ["first", "second"].entries()) {
    const words = ["BLPOP", "jobs", "0"].map((word) => ENCODER.encode(word));
    const session = { database: 0, facts: { id } } as ConstructorParameters<
      typeof BlockedClient
    >[1];
    new BlockedClient(parts, session, words).reply.then((write) => {
      const reply = new RespWriter();
      write(reply);
      served.push(`${name} ${DECODER.decode(reply.view()).split("\r\n").at(-2)}`);
    });
    await settle();
  }
  // The first one has not heard of a write for long.
  timers[0]!();
  await settle();
  for (const job of ["a", "b"]) {
    member.run(`RPUSH jobs ${job}`);
    await settle();
  }
  expect(served).toEqual(["first a", "second b"]);
  expect(member.machine.store!.waits.isEmpty).toBe(true);
});
