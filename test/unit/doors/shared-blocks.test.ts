// A block that several subscribers share returns to the pool only after the last one has sent it.
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { BufferPool } from "../../../src/base/buffer-pool.ts";
import { PushBacklog } from "../../../src/doors/push-backlog.ts";
import { SharedBlocks } from "../../../src/doors/shared-blocks.ts";
import type { ByteStream } from "../../../src/transport/stream.ts";

it("a stalled subscriber gets an intact message that a fast subscriber has just released", async () => {
  const blocks = new SharedBlocks(
    new BufferPool({ maxFreeBytes: 1 << 20, afterIdle() {}, overwrites: true }),
  );
  const [fast, stalled] = [0, 1 << 20].map((bufferedBytes) => {
    const written: Buffer[] = [];
    const stream = {
      bufferedBytes,
      write: (bytes: Uint8Array) => written.push(Buffer.from(bytes)),
    };
    return {
      stream,
      written,
      backlog: new PushBacklog(stream as unknown as ByteStream, blocks, () => 1 << 24),
    };
  });
  const message = Buffer.alloc(100_000, "m");
  for (const { backlog } of [fast!, stalled!]) {
    backlog.add(message, true);
    backlog.send();
  }
  await sleep(0);
  stalled!.stream.bufferedBytes = 0;
  stalled!.backlog.send();
  expect(Buffer.concat(stalled!.written).equals(message)).toBe(true);
});
