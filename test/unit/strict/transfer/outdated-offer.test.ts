// A member receives the snapshot that a leader has offered, after another leader was elected.
import { expect, it, vi } from "vitest";
import { FieldWriter } from "../../../../src/base/fields.ts";
import { writeSnapshot } from "../../../../src/group/links/packets.ts";
import { StateStream } from "../../../../src/strict/transfer/state-stream.ts";

const END_PART = 3;
const NO_DIGEST = "";

it("copies the state again, but only until the new leader's entries have replaced the offer", () => {
  const machine = { index: 0, restore: () => ({ begin() {}, takeChange: () => false }) };
  const [send, arrived] = [vi.fn(), vi.fn()];
  const runtime = { monotonic: () => 0 };
  const stream = new StateStream({ machine, runtime, send, arrived, peers: () => ["source"] });
  const at = { index: 10, term: 1 };
  const snapshot = { at, configuration: { voters: [], outgoing: [], learners: [] } };
  function receiveFromTerm(term: number): void {
    const writer = new FieldWriter().u8(END_PART);
    writeSnapshot(writer, snapshot);
    stream.received("source", { type: "listed", at, hashes: [new Uint8Array(0)] });
    const bytes = writer.integer(term).text(NO_DIGEST).done();
    stream.received("source", { type: "part", at, part: 0, bytes });
  }

  stream.offered("old", { type: "snapshot", from: "1.1@old", to: "2.1@self", term: 1, snapshot });
  receiveFromTerm(2);
  expect(stream.isTaking).toBe(true);
  expect(send).toHaveBeenCalledTimes(2);

  machine.index = at.index;
  receiveFromTerm(2);
  expect(stream.isTaking).toBe(false);
  expect(send).toHaveBeenCalledTimes(2);
  expect(arrived).not.toHaveBeenCalled();
});
