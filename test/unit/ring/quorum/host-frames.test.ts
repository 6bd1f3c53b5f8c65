/** Tests the host's answers, as a replica, to the frames that the kernel passes to it. */
import { expect, test } from "vitest";
import { fromLatin1 } from "../../../../src/base/latin1.ts";
import { SILENT } from "../../../../src/base/logger.ts";
import { decodeWrite, encodeRead, FRAME, FRAME_FLAG } from "../../../../src/link/frame.ts";
import { HostFrames, type HostFramesParts } from "../../../../src/ring/quorum/host-frames.ts";
import { ANSWER, NOT_TOLD } from "../../../../src/store/kernel/kernel-ring.ts";
import { openKernel, openStore } from "../../store/store-under-test.ts";
import * as bytes from "../kernel/peer-bytes.ts";
import { stampAt } from "../kernel/peer-kernel.ts";

const PEER = 1;

/**
 * A replica that has lost its memory, and what it answers to a frame: "acknowledged", a code of
 * FAIL, or a frame with a stamp.
 */
function forgetful(forgotten: bigint) {
  let answered: string | undefined;
  const kernel = openKernel();
  const peerAnswer = (_link: number, kind: number, at: number, length: number): number => {
    const data = new DataView(kernel.memory.buffer, at, length);
    if (kind === ANSWER.acknowledge) answered = "acknowledged";
    else if (kind === ANSWER.fail) answered = `fail ${at}`;
    else {
      const type = Object.entries(FRAME).find(([, number]) => number === data.getUint8(4))?.[0];
      const time = data.getBigUint64(8, true);
      const stamp = time === 0n ? 0n : (time - stampAt(0)) >> 16n;
      answered = `${type} ${stamp}/${data.getUint16(16, true)}`;
    }
    return 1;
  };
  const store = openStore({ tombstones: true }, { ...kernel, peerAnswer });
  const outboxes = { flushLink: () => {} };
  const parts = { store, log: SILENT, ring: { forgotten }, outboxes, failed: () => {} };
  const frames = new HostFrames(parts as unknown as HostFramesParts);
  return {
    answerTo(frame: Uint8Array): string | undefined {
      answered = undefined;
      frames.handle(PEER, frame);
      return answered;
    },
  };
}

/** A replica with another one, and the frames that it has sent to it. */
function sending() {
  const store = openStore({ tombstones: true });
  const sent: Uint8Array[] = [];
  const [self, other] = [{ index: 0 }, { index: 1 }];
  const ring = {
    topology: { self },
    replicasOf: () => ({ local: [self, other], remote: [] }),
    isUp: () => true,
  };
  const send = (_to: unknown, frame: Uint8Array, need: number) => {
    sent.push(frame);
    return Promise.resolve({ ok: true, got: need, need, stale: false, mayBeHeld: false });
  };
  const longHashes = { has: () => false };
  const parts = { store, log: SILENT, ring, quorums: { send }, longHashes };
  return { frames: new HostFrames(parts as unknown as HostFramesParts), store, sent };
}

test("a replica that lost its data does not acknowledge writes at or below the stamp it may have lost", () => {
  const replica = forgetful(stampAt(5));
  expect(replica.answerTo(bytes.write("k", "older", stampAt(4)))).toBe("stale 5/65535");
  expect(replica.answerTo(bytes.write("k", "newer", stampAt(6)))).toBe("acknowledged");
  const writes = [bytes.write("a", "1", stampAt(5)), bytes.write("b", "2", stampAt(5))];
  expect(replica.answerTo(bytes.batch(stampAt(5), 1, writes))).toBe("stale 5/65535");
  expect(replica.answerTo(bytes.floor(stampAt(2)))).toBe("acknowledged");
});

test("a replica that lost its data acknowledges no write until it knows which stamps it may have lost", () => {
  const replica = forgetful(NOT_TOLD);
  expect(replica.answerTo(bytes.write("k", "value", stampAt(4)))).toBe("fail 1");
});

test("a replica that lost no data acknowledges every write that it applies", () => {
  const replica = forgetful(0n);
  expect(replica.answerTo(bytes.write("k", "value", stampAt(4)))).toBe("acknowledged");
  expect(replica.answerTo(bytes.write("k", "older", stampAt(3)))).toBe("stale 4/1");
});

test("a READ with a digest for a missing key is answered with the floor's stamp", () => {
  const replica = forgetful(0n);
  const digest = { digest: 7n, database: 0, flags: 0, key: fromLatin1("k") };
  const asked = (stamp: bigint, node: number) =>
    replica.answerTo(encodeRead({ ...digest, stamp, node }));
  expect(asked(0n, 0)).toBe("acknowledged");
  expect(asked(stampAt(4), 1)).toBe("older 0/0");
  expect(replica.answerTo(bytes.floor(stampAt(5), 2))).toBe("acknowledged");
  expect(asked(0n, 0)).toBe("newer 5/2");
  expect(asked(stampAt(4), 1)).toBe("newer 5/2");
  expect(asked(stampAt(5), 2)).toBe("acknowledged");
  expect(asked(stampAt(6), 1)).toBe("older 0/0");
});

test("a flushed key is replicated as a tombstone with the floor's stamp", async () => {
  const { frames, store, sent } = sending();
  store.setFloor(0, stampAt(5), 2);
  await frames.replicate(0, store.place(fromLatin1("k")), 1);
  expect(sent.map(decodeWrite)).toMatchObject([
    { stamp: stampAt(5), node: 2, flags: FRAME_FLAG.tombstone, key: fromLatin1("k") },
  ]);
});
