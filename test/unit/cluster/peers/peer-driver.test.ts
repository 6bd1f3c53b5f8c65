/**
 * Tests that frames which the host forwards without the kernel arrive complete and in order,
 * wherever the stream is split.
 */
import { expect, test } from "vitest";
import { PeerDriver } from "../../../../src/cluster/peers/peer-driver.ts";
import { FRAME } from "../../../../src/link/frame.ts";
import { encodeRequest, encodeStatus } from "../../../../src/link/host-frame.ts";
import { openStore } from "../../store/store-under-test.ts";

const LINK = 1;
const BRIEF = 9;
const request = (kind: number, length: number): Uint8Array =>
  encodeRequest({ id: 0, timeoutMs: 0, kind, body: new Uint8Array(length).fill(length) });

test("brief frames mixed with other frames arrive in order if the input is split at any byte", () => {
  const store = openStore({ tombstones: true });
  store.kernel.linkOpen(LINK);
  const got: Uint8Array[] = [];
  let runs = 0;
  const driver = new PeerDriver(store, {
    begin: () => runs++,
    isBrief: (bytes, at) => bytes[at + 4] === FRAME.request && bytes[at + 16] === BRIEF,
    frame: (_, frame) => got.push(frame.slice()),
    flushLink: () => {},
  });
  const frames = [
    ...[request(BRIEF, 3), request(BRIEF, 0), encodeStatus({ a: 1 }), request(BRIEF, 40)],
    ...[request(BRIEF + 1, 5), request(BRIEF, 7)],
  ];
  const all = Uint8Array.from(frames.flatMap((frame) => [...frame]));
  for (let cut = 0; cut <= all.length; cut++) {
    got.length = 0;
    expect(driver.feed(LINK, all.slice(0, cut)) && driver.feed(LINK, all.slice(cut))).toBe(true);
    expect(got).toEqual(frames);
    expect(driver.pendingBytes).toBe(0);
  }
  runs = 0;
  driver.feed(LINK, request(BRIEF, 100));
  expect(runs).toBe(0);
});
