/** Tests how a member applies the hints that another member stored for it. */
import { describe, expect, it } from "vitest";
import { FRAME_AT } from "../../../../src/base/layouts/frames.ts";
import { concat } from "../../../../src/codec/concat.ts";
import { encodeBatch, frameHead } from "../../../../src/link/frame.ts";
import { TakenHints } from "../../../../src/ring/hints/taken-hints.ts";
import { Replica } from "../../store/replica.ts";

describe("received hints", () => {
  const writer = new Replica(1);
  const single = writer.run(["SET", "a", "1"]);
  const several = writer.run(["MSET", "b", "2", "c", "3"]);
  const hash = writer.run(["HSET", "h", "f", "4"]);
  const view = new DataView(several[0]!.buffer, several[0]!.byteOffset);
  const batch = encodeBatch({
    database: 0,
    node: 1,
    writes: several,
    stamp: view.getBigUint64(8, true),
  });
  const take = (frames: Uint8Array) => {
    const replica = new Replica(2);
    const taken = new TakenHints({ store: replica.store, passOn() {}, refused() {} });
    taken.apply(frames);
    return ["a", "b", "c", "h"].map((key) => replica.content(key));
  };

  it("are applied, including a multi-key batch between single writes", () => {
    expect(frameHead(batch).length).toBe(batch.length);
    const all = ['"1"', '"2"', '"3"', "f=4"];
    expect(take(concat([...single, batch, ...hash]))).toEqual(all);
    expect(take(concat([batch, ...hash, ...single]))).toEqual(all);
  });

  it("are refused with BAD_FRAME if a multi-key batch is damaged inside", () => {
    const damaged = batch.slice();
    damaged[FRAME_AT.writeCount] = 99;
    expect(() => take(damaged)).toThrow(expect.objectContaining({ code: "BAD_FRAME" }));
  });

  it("are refused if they are malformed", () => {
    for (const frames of [batch.subarray(0, 40), concat([...single, Uint8Array.of(1, 2, 3)])]) {
      expect(() => take(frames)).toThrow("malformed");
    }
    expect(() => take(new Uint8Array(64))).toThrow("malformed");
  });
});
