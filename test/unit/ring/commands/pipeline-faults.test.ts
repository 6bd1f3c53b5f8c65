// Tests pipelines of a ring client with invalid input, internal errors, long replies and a new member.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { afterEach, expect, it, vi } from "vitest";
import { RespWriter } from "../../../../src/codec/resp-writer.ts";
import {
  type LaterReply,
  type LateWrite,
  lateBytes,
} from "../../../../src/engine/kernel-driver.ts";
import type { RoutedEntry } from "../../../../src/ring/commands/batches/entries.ts";
import { EntryQueue } from "../../../../src/ring/commands/batches/entry-queue.ts";
import { SplitRun } from "../../../../src/ring/commands/batches/split-run.ts";
import type { ClientState } from "../../../../src/server/client-state.ts";
import { RingPipeline } from "../../../../src/server/ring-pipeline.ts";
import { CLIENT_PORT } from "../../../../src/sim/places.ts";
import { type Command, type SimulatedRing, startRing, TWO_PER_RACK } from "./simulated-ring.ts";

afterEach(() => {
  vi.restoreAllMocks();
});

const range = (length: number) => Array.from({ length }, (_, i) => i);
const KEYS = range(8).map((i) => `key${i * 7}`);

/** Sends raw input, and returns all that arrives until the node closes the connection. */
async function untilClosed({ network, world, nodes, finish }: SimulatedRing, input: string) {
  const transport = network.transport(world.process("raw client"), "10.9.9.8");
  const stream = await finish(transport.dial({ host: nodes[1].host, port: CLIENT_PORT }, 1000));
  let output = "";
  const closed = new Promise<void>((resolve) => {
    const received = (bytes: Uint8Array) => {
      output += Buffer.from(bytes).toString();
    };
    stream.start({ received, ended: resolve, drained() {}, closed: () => resolve() });
  });
  stream.write(Buffer.from(input));
  await finish(closed);
  return output;
}

it("reports a protocol error after the replies to all earlier commands", async () => {
  const input = "GET a\r\nJSON.SET j $ 1\r\nJSON.GET j\r\n*1\r\nx\r\n";
  expect(await untilClosed(await startRing(), input)).toBe(
    "$-1\r\n+OK\r\n$1\r\n1\r\n-ERR Protocol error: expected '$', got 'x'\r\n",
  );
});

it.each([
  [
    "run",
    () => vi.spyOn(SplitRun.prototype, "replies"),
    KEYS.map((key) => `*2\r\n$3\r\nDEL\r\n$${key.length}\r\n${key}\r\n`).join(""),
  ],
  ["pipeline", () => vi.spyOn(EntryQueue.prototype, "sendRound"), "JSON.GET a\r\nJSON.GET b\r\n"],
])("closes the connection after an internal error in a %s of commands", async (_, spy, input) => {
  const ring = await startRing({ places: TWO_PER_RACK });
  spy().mockRejectedValue(new Error("on purpose"));
  expect(await untilClosed(ring, `${input}QUIT\r\n`)).toBe("");
});

it.each([false, true])("holds few of a pipeline's long replies (by key: %s)", async (isByKey) => {
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc") as () => void;
  const replies: WeakRef<Uint8Array>[] = [];
  const addEntries = async () => {
    const reply = new Uint8Array(1024 * 1024);
    replies.push(new WeakRef(reply));
    return { replies: [reply], isNextAlone: false };
  };
  const queue = new EntryQueue({ groupOf: ({ set }) => set, addEntries }, isByKey);
  const pipeline = new RingPipeline({} as ClientState, queue, () => true);
  for (const set of [{}, {}]) {
    for (const _ of range(20)) {
      pipeline.add(queue.add({ set, level: "DC_QUORUM", bytes: 1 } as RoutedEntry).then(lateBytes));
    }
  }
  let next: LaterReply = pipeline.close();
  for (let bytes = 0; bytes < 19 * 1024 * 1024;) {
    const write: LateWrite = await next;
    const writer = new RespWriter();
    write(writer);
    bytes += writer.length;
    next = write.rest!.next();
  }
  await new Promise((resolve) => setImmediate(resolve));
  collectGarbage();
  expect(replies.filter((reply) => reply.deref() !== undefined).length).toBeLessThanOrEqual(6);
  expect((await next).rest).toBeDefined();
});

it.each(["ALL", "KEY"])("splits MSET and MGET again if a member joins, order %s", async (order) => {
  // Members learn of the change at different times.
  const latencyMs = (from: string, to: string) => ([from, to].includes("10.0.1.3") ? 15 : 5);
  const ring = await startRing({ latencyMs, areChanging: true });
  let isOver = false;
  const wrong: unknown[] = [];
  const clients = [];
  for (const [client, node] of [...ring.nodes, ...ring.nodes].entries()) {
    const send = await ring.connect(node);
    const keys = KEYS.map((key) => `${key}:${client}`);
    const run = async () => {
      // At these levels, each change between reads and writes takes a round.
      await send(
        ["RINGLET", "PIPELINE-ORDER", order],
        ["RINGLET", "CONSISTENCY", "DC_SAFE_QUORUM", "DC_QUORUM"],
      );
      for (let n = 0; !isOver; n += 10) {
        const values = range(4).map((i) => `${n + i}`);
        const commands = values.flatMap((value): Command[] => [
          ["JSON.GET", "missing"],
          ["MSET", ...keys.flatMap((key) => [key, value])],
          ["MGET", ...keys],
          ["SET", keys.at(-1)!, "later"],
        ]);
        const expected = values.flatMap((value) => [null, "OK", keys.map(() => value), "OK"]);
        const replies = await send(...commands);
        wrong.push(...replies.filter((reply, i) => String(reply) !== String(expected[i])));
      }
    };
    clients.push(run());
  }
  ring.cluster.join({ host: "10.0.1.9", datacenter: "dc1", rack: "rack1", tokens: "" });
  await ring.until(() => ring.nodes.length === 4 && ring.cluster.isWhole);
  isOver = true;
  await ring.finish(Promise.all(clients));
  expect(wrong).toEqual([]);
});
