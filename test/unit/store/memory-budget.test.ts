// A cache stays within its memory budget, and keeps accepting writes, while its values change in size.
import { describe, expect, test } from "vitest";
import { breadth } from "../../breadth.ts";
import { type Argument, Harness, type HarnessOptions } from "./harness.ts";

const MIB = 2 ** 20;
const PAGE_BYTES = 65536;
const LIMIT_BYTES = breadth(48, 128) * MIB;

/** A string of that many bytes, or a list of about that size with elements of 500 bytes. */
type Shape = readonly [type: "string" | "list", bytes: number];

const valueFor = (key: string, bytes: number) => key.padEnd(bytes, "v");

class Cache extends Harness {
  readonly #written: [key: string, shape: Shape][] = [];

  constructor(options: HarnessOptions) {
    super({ maxMemoryPolicy: "allkeys-random", ...options });
    if (this.store.hasRingKernel) this.store.useRingFormat();
  }

  /** Writes new keys of one shape, with `totalBytes` together. No write may fail. */
  fill(shape: Shape, totalBytes: number): void {
    const [type, bytes] = shape;
    const count = Math.ceil(100_000 / bytes);
    for (let sum = 0; sum < totalBytes; sum += count * bytes) {
      const commands = Array.from({ length: count }, (): Argument[] => {
        const key = `${this.#written.length}`;
        this.#written.push([key, shape]);
        if (type === "string") return ["set", key, valueFor(key, bytes)];
        return ["rpush", key, ...Array<string>(bytes / 500).fill(valueFor(key, 500))];
      });
      const replies = this.chunk(commands);
      if (replies.includes("-")) expect.fail(replies.slice(0, 100));
    }
  }

  /** Returns the end of the highest page that has ever been written. Lower pages are resident too. */
  get residentBytes(): number {
    const { bytes } = this.store.memory;
    let end = bytes.length;
    while (bytes.subarray(end - PAGE_BYTES, end - PAGE_BYTES + 64).every((byte) => byte === 0)) {
      end -= PAGE_BYTES;
    }
    return end;
  }

  /** Checks the values of the large keys that remain, and of some small ones. */
  verify(): void {
    for (const [index, [key, [type, bytes]]] of this.#written.entries()) {
      if ((bytes < 10_000 && index % 50 !== 0) || this.find(key) === 0) continue;
      const [found, expected] =
        type === "string"
          ? [this.run("get", key), valueFor(key, bytes)]
          : [String(this.run("lrange", key, 0, -1)), `${valueFor(key, 500)},`.repeat(bytes / 500)];
      if (found !== (type === "string" ? expected : expected.slice(0, -1))) expect.fail(key);
    }
  }
}

const strings = (...sizes: number[]) => sizes.map((bytes): Shape => ["string", bytes]);

const CHANGES: Record<string, readonly Shape[]> = {
  "small strings grow": strings(1000, 3000, 1_000_000),
  "strings outgrow a segment": strings(3000, 2_500_000),
  "large strings grow, and then shrink": strings(300_000, 1_400_000, 3000),
  "strings replace lists": [["list", 20_000], ...strings(3000)],
  "lists replace strings": [...strings(3000), ["list", 20_000]],
};

describe.each(breadth([false], [false, true]))("with tombstones: %s", (tombstones) => {
  test.each(Object.keys(CHANGES))("the pages stay near maxmemory while %s", (name) => {
    const cache = new Cache({ tombstones, maxMemoryBytes: LIMIT_BYTES });
    const shapes = CHANGES[name]!;
    for (const shape of shapes) {
      cache.fill(shape, 1.1 * LIMIT_BYTES);
      cache.verify();
    }
    // Free pages between collections or large strings are harder to reuse than those of segments.
    const isOfSegments = shapes
      .slice(0, -1)
      .every(([type, bytes]) => type === "string" && bytes < 10_000);
    // The kernel's buffers, and a request with its new value.
    const besides = 10 * MIB + 2 * Math.max(...shapes.map(([, bytes]) => bytes));
    expect(cache.residentBytes).toBeLessThan((isOfSegments ? 1.1 : 1.2) * LIMIT_BYTES + besides);
    expect(cache.store.counter("usedBytes")).toBeGreaterThan(0.9 * LIMIT_BYTES);
  });

  test.each([3000, 300_000])("values of 3 MB replace those of %i bytes at the ceiling", (bytes) => {
    const cache = new Cache({ tombstones, ceilingBytes: 160 * MIB });
    cache.fill(["string", bytes], 160 * MIB);
    cache.fill(["string", 3_000_000], 30 * MIB);
    cache.verify();
    expect(cache.store.counter("usedBytes")).toBeGreaterThan(80 * MIB);
  });
});

test("segments that are full of live records are not compacted, whatever their tails waste", () => {
  const cache = new Cache({ maxMemoryBytes: LIMIT_BYTES });
  cache.fill(["string", 215_000], 0.98 * LIMIT_BYTES);
  expect(cache.store.kernel.heldBytes()).toBeGreaterThan(1.15 * LIMIT_BYTES);
  expect(cache.store.counter("moved")).toBe(0);
});
