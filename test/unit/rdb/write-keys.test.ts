// Tests how an import reads a file and sends its keys.
import { writeFileSync } from "node:fs";
import { expect, it, onTestFinished, vi } from "vitest";
import { lookThrough } from "../../../src/backup/rdb/look-through.ts";
import { MemoryFile } from "../../../src/backup/rdb/memory-file.ts";
import type { NodeConnection } from "../../../src/backup/rdb/node-connection.ts";
import { temporaryFile } from "../../../src/backup/rdb/rdb-file.ts";
import { RdbWriter } from "../../../src/backup/rdb/rdb-writer.ts";
import { writeKeys } from "../../../src/backup/rdb/write-keys.ts";
import { latin1 } from "../../../src/base/latin1.ts";
import type { Waiter } from "../../../src/client/pipelined-client.ts";
import { RdbOutput } from "../../../src/rdb/rdb-output.ts";
import { TYPE } from "../../../src/rdb/value-types.ts";
import { loadRdbModule } from "../../../src/runtime/node/wasm/rdb.ts";

const MIB = 1024 * 1024;
/** A sorted set with a score in text, which the host reads. */
const OF_HOST = Uint8Array.of(TYPE.zsetText, 1, 1, 97, 1, 49);
const stringOf = (bytes: number, fill = 0) =>
  new RdbOutput().u8(TYPE.string).string(new Uint8Array(bytes).fill(fill)).done();

/** Writes a key for each value to a node that replies whenever the import waits. */
async function write(bodies: readonly Uint8Array[], strict = "") {
  const [file, module] = [new MemoryFile("test"), loadRdbModule()];
  const writer = new RdbWriter(file, module);
  for (const [index, body] of bodies.entries())
    writer.key(0, Buffer.from(`key:${index}`), 0n, { body, version: 9 });
  writer.finish();
  const progress = { count() {} };
  const checked = await lookThrough({ file, now: 0, module }, progress);
  const seen = { parsedReplies: [] as string[], changedRequests: 0, mostBytesInFlight: 0 };
  const inFlight: { request: Uint8Array; copy: Buffer; answered: Waiter["answered"] }[] = [];
  const client = {
    send([name]: readonly Uint8Array[], answered: Waiter["answered"]) {
      seen.parsedReplies.push(latin1(name!));
      answered({ type: "null" });
    },
    sendWritten(request: Uint8Array, { answered }: Waiter) {
      inFlight.push({ request, copy: Buffer.from(request), answered });
      const bytes = inFlight.reduce((sum, { copy }) => sum + copy.length, 0);
      seen.mostBytesInFlight = Math.max(seen.mostBytesInFlight, bytes);
    },
  };
  // The import never yields while the clock stands still.
  const clock = vi.spyOn(performance, "now").mockReturnValue(0);
  const replies = setInterval(() => {
    for (const { request, copy, answered } of inFlight.splice(0, 4)) {
      if (!copy.equals(request)) seen.changedRequests++;
      answered({ type: "null" });
    }
  });
  const node = { client, progress, outages: { end() {} }, setting: async () => strict };
  await writeKeys(checked, node as unknown as NodeConnection).finally(() => {
    clearInterval(replies);
    clock.mockRestore();
  });
  return seen;
}

it("only SELECT and very long commands are sent in a way that parses their replies", async () => {
  const { parsedReplies } = await write([OF_HOST, stringOf(10), stringOf(2 * MIB)]);
  expect(parsedReplies).toEqual(["SELECT", "SET"]);
});

it.each([
  ["a standalone node", "", 1],
  ["a strict database", "all", 2],
])("the requests in flight to %s are limited, and stay unchanged", async (_, strict, mebibytes) => {
  const bodies = Array.from({ length: 64 }, (_, index) => stringOf(MIB / 8, index));
  const { changedRequests, mostBytesInFlight } = await write(bodies, strict);
  expect(changedRequests).toBe(0);
  expect(Math.floor(mostBytesInFlight / MIB)).toBe(mebibytes);
});

it("a reader that skips through a file reads little of it, and any other reads large pieces", async () => {
  const bytes = Buffer.alloc(4 * MIB, "0123456789abc");
  const file = await temporaryFile((path) => writeFileSync(path, bytes));
  onTestFinished(() => file.close());
  const { mock } = vi.spyOn(file, "read");
  const input = file.input();
  for (let at = 0; at < bytes.length; at += MIB / 8) {
    input.skipTo(at);
    expect(input.u8()).toBe(bytes[at]);
  }
  expect(mock.calls.reduce((sum, [, length]) => sum + length, 0)).toBeLessThan(MIB / 4);
  const before = mock.calls.length;
  expect(bytes.equals(file.input().take(bytes.length))).toBe(true);
  expect(mock.calls.length - before).toBeLessThan(10);
});
