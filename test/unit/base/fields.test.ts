// Fields of messages between nodes.
import { describe, expect, it } from "vitest";
import { FieldReader, FieldWriter } from "../../../src/base/fields.ts";
import { KnownNames } from "../../../src/base/known-names.ts";

describe("binary fields", () => {
  it("round-trip regardless of where the write buffer grows", () => {
    for (let before = 200; before < 300; before++) {
      const long = new Uint8Array(before).fill(7);
      const written = new FieldWriter()
        .bytes(long)
        .u8(0xfe)
        .u16(0xfedc)
        .u32(0xfedcba98)
        .u64(0xfedcba9876543210n)
        .integer(2 ** 53 - 1)
        .text("ä")
        .list([long, new Uint8Array(0)])
        .done();
      const reader = new FieldReader(written);
      expect(reader.bytes()).toEqual(long);
      expect([reader.u8(), reader.u16(), reader.u32()]).toEqual([0xfe, 0xfedc, 0xfedcba98]);
      expect(reader.u64()).toBe(0xfedcba9876543210n);
      expect(reader.integer()).toBe(2 ** 53 - 1);
      expect(reader.text()).toBe("ä");
      expect(reader.list()).toEqual([long, new Uint8Array(0)]);
      reader.end();
    }
  });

  it("write a cached name like any text, also after the cache has overflowed", () => {
    const few = ["", "ä", "ab", "ac", "x".repeat(300)];
    const many = Array.from({ length: 200 }, (_, at) => `member-${at}`);
    const [cached, plain] = [new FieldWriter(), new FieldWriter()];
    for (const name of [...few, ...few, ...many, ...few, ...many.toReversed()]) {
      cached.name(name);
      plain.text(name);
    }
    expect(cached.done()).toEqual(plain.done());
  });

  it("decode cached names correctly, including many, similar and long names", () => {
    const few = ["", "ä", "ab", "ac", "bb", "x".repeat(300)];
    const many = Array.from({ length: 40 }, (_, at) => `member-${at}`);
    const names = new KnownNames();
    const writer = new FieldWriter();
    // Each comes in the memory of the one before, as from a socket.
    for (const name of [...few, ...few, ...many, ...few, ...many.toReversed()]) {
      expect(new FieldReader(writer.clear().text(name).done()).name(names)).toBe(name);
    }
    const cut = writer.clear().text("ab").done().subarray(0, 5);
    expect(() => new FieldReader(cut).name(names)).toThrow(/is malformed/);
  });

  it("reject an integer above Number.MAX_SAFE_INTEGER", () => {
    const reader = new FieldReader(new FieldWriter().u64(2n ** 53n).done());
    expect(() => reader.integer()).toThrow("is malformed");
  });
});
