// Loops over frames advance by the length in each frame, so a length of 0 must end them.
import { expect, it } from "vitest";
import { ELEMENT, ELEMENT_BYTES, LIST_RUN_AT } from "../../../src/base/layouts/collections.ts";
import { AUX, FRAME_AT } from "../../../src/base/layouts/frames.ts";
import { setU32 } from "../../../src/base/little-endian.ts";
import { encodeWrite, FRAME_BYTES, frameLength } from "../../../src/link/frame.ts";
import { inParts } from "../../../src/native-snapshot/old-files/whole-frames.ts";
import { ChangeStreams } from "../../../src/store/changes/streams.ts";
import { KIND } from "../../../src/store/kernel/kernel-types.ts";
import { splitFrames } from "../../../src/store/replication/state-frames.ts";
import { TestRuntime } from "../server/node-under-test.ts";

const writeOf = (value: Uint8Array) =>
  encodeWrite({ flags: 0, stamp: 1n, node: 0, expiry: 0n, key: Buffer.from("key"), value });
const BAD_FRAME = expect.objectContaining({ code: "BAD_FRAME" });
const BEFORE_ZEROS = Buffer.concat([writeOf(Buffer.from("value")), Buffer.alloc(64)]);

it("a frame cannot be shorter than its header", () => {
  const frame = new Uint8Array(FRAME_BYTES.header);
  for (frame[0] = 0; frame[0] < FRAME_BYTES.header; frame[0]++) {
    expect(() => frameLength(frame, 0)).toThrow(BAD_FRAME);
  }
  expect(frameLength(frame, 0)).toBe(FRAME_BYTES.header);
});

it("frames that are followed by zeros cannot be split", () => {
  expect(() => splitFrames(BEFORE_ZEROS)).toThrow(BAD_FRAME);
});

it("change streams refuse frames that are followed by zeros", () => {
  const runtime = new TestRuntime();
  const streams = new ChangeStreams({ store: undefined, runtime, maxBytes: () => 1 << 20 });
  streams.follow({ followed: [], found() {}, more() {} });
  expect(() => streams.changed(BEFORE_ZEROS)).toThrow(BAD_FRAME);
});

it("a snapshot's stream that claims a run of four billion list elements is not walked", () => {
  const value = new Uint8Array(2 * 1024 * 1024);
  value[0] = KIND.stream;
  value[ELEMENT_BYTES.head] = ELEMENT.run;
  setU32(value, ELEMENT_BYTES.head + LIST_RUN_AT.count, 0xffff_ffff);
  const frame = writeOf(value);
  frame[FRAME_AT.aux] = AUX.whole;
  const [first] = inParts([frame]);
  // The kernel receives the run unchanged, and refuses it.
  const runAt = frame.length - value.length + ELEMENT_BYTES.head;
  const run = (bytes: Uint8Array) => bytes.subarray(runAt, runAt + ELEMENT_BYTES.run);
  expect(run(first!)).toEqual(run(frame));
});
