import { describe, expect, it } from "vitest";
import { PushBacklog } from "../../../../src/doors/push-backlog.ts";
import { SharedBlocks } from "../../../../src/doors/shared-blocks.ts";
import { HeldStream } from "../../../../src/store/disk/held-stream.ts";
import type { ByteStream } from "../../../../src/transport/stream.ts";

describe("a stream that waits for the disk", () => {
  it.each([
    ["are settled at once", true],
    ["must be synced first", false],
  ])(
    "sends a view of the kernel's memory whole if writing the changes grows it, and they %s",
    (_, settlesAtOnce) => {
      const memory = new WebAssembly.Memory({ initial: 1 });
      const sent: number[] = [];
      const inner = { bufferedBytes: 0, write: (bytes: Uint8Array) => sent.push(...bytes) };
      let release = (_round: number, _isKept: boolean) => {};
      const settling = {
        isSettled: false,
        flush() {
          memory.grow(1);
          this.isSettled = settlesAtOnce;
          return true;
        },
        whenSettled(task: typeof release) {
          release = task;
          return 1;
        },
      };
      const reply = new Uint8Array(memory.buffer, 0, 3);
      reply.set([1, 2, 3]);

      new HeldStream(inner as unknown as ByteStream, settling, "at once").write(reply);
      expect(sent).toEqual(settlesAtOnce ? [1, 2, 3] : []);
      release(1, true);
      expect(sent).toEqual([1, 2, 3]);
    },
  );
});

describe("a listener that uses the stream while a write stores the changes", () => {
  function writeWithListener(settlesAtOnce: boolean, listener: (stream: HeldStream) => void) {
    const sent: (number | "end")[] = [];
    const inner = {
      bufferedBytes: 0,
      write: (bytes: Uint8Array) => sent.push(...bytes),
      end: () => sent.push("end"),
    };
    const tasks: ((round: number, isKept: boolean) => void)[] = [];
    let hasReported = false;
    const settling = {
      isSettled: false,
      flush() {
        if (!hasReported) {
          hasReported = true;
          listener(stream);
        }
        this.isSettled = settlesAtOnce;
        return true;
      },
      whenSettled: (task: (typeof tasks)[number]) => tasks.push(task),
    };
    const stream = new HeldStream(inner as unknown as ByteStream, settling, "at once");
    stream.write(Uint8Array.of(1));
    if (!settlesAtOnce) expect(sent).toEqual([]);
    for (const [index, task] of tasks.entries()) task(index + 1, true);
    expect(stream.bufferedBytes).toBe(0);
    return sent;
  }

  it.each([true, false])("writes after that write (settled at once: %s)", (settlesAtOnce) => {
    const listener = (stream: HeldStream) => stream.write(Uint8Array.of(2));
    expect(writeWithListener(settlesAtOnce, listener)).toEqual([1, 2]);
  });

  it.each([true, false])("ends it after that write (settled at once: %s)", (settlesAtOnce) => {
    expect(writeWithListener(settlesAtOnce, (stream) => stream.end())).toEqual([1, "end"]);
  });
});

it("a stream closes if the changes that queued pushes describe are not stored", () => {
  let isDestroyed = false;
  const inner = { bufferedBytes: 1_000_000, destroy: () => (isDestroyed = true) };
  let settle = (_round: number, _isKept: boolean) => {};
  const settling = {
    isSettled: false,
    flush: () => true,
    whenSettled(task: typeof settle) {
      settle = task;
      return 1;
    },
  };
  const stream = new HeldStream(inner as unknown as ByteStream, settling, "with the turn");
  new PushBacklog(stream, new SharedBlocks(undefined), () => 1).add(Uint8Array.of(1), true);
  settle(1, false);
  expect(isDestroyed).toBe(true);
});
