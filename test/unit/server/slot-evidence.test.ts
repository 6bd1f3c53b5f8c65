// Tests which sets of keys look like those of a Cluster client with an outdated slot map.
import { expect, it } from "vitest";
import { keySlot, SLOTS } from "../../../src/base/key-slot.ts";
import { SlotEvidence, shareOf } from "../../../src/server/clustering/slot-evidence.ts";
import { breadth } from "../../breadth.ts";

/** The shares of all members of rings of 3, 6 and 12. */
const SHARES = [3, 6, 12].flatMap((members) =>
  Array.from({ length: members }, (_, rank) => {
    const [from, next] = [rank, rank + 1].map((n) => Math.ceil((n * SLOTS) / members));
    return shareOf([{ from: from!, to: next! - 1 }])!;
  }),
);

const COUNTERS: readonly ((n: number) => string)[] = [
  ...[2, 8, 10, 16, 36].map((radix) => (n: number) => n.toString(radix)),
  (n) => String(n * 10),
  (n) => String(n).padStart(6, "0"),
  (n) => `${String.fromCharCode(32 + (n % 90))}${Math.floor(n / 90)}`,
];

const slotOf = (key: string) => keySlot(Buffer.from(key));

it("keys that differ only in a counter are never proof", () => {
  const proofs: string[] = [];
  for (let prefix = 0; prefix < breadth(10, 60); prefix++) {
    for (let length = 0; length < 130; length++) {
      for (const counter of COUNTERS) {
        const evidence = new SlotEvidence(SHARES);
        for (let n = [0, 1, 100, 1000, 4096][prefix % 5]!; !evidence.isRefuted; n++) {
          const key = `app${prefix}:${counter(n)}${"x".repeat(length)}`;
          evidence.add(slotOf(key));
          if (evidence.isProof) proofs.push(key);
        }
      }
    }
  }
  expect(proofs).toEqual([]);
});

it("an aligned block of slots is no proof, however many slots it has", () => {
  const evidence = new SlotEvidence(SHARES.slice(0, 3));
  for (let slot = 0; slot < 4096; slot++) evidence.add(slot);
  expect([evidence.isRefuted, evidence.isProof]).toEqual([false, false]);
});

it("keys that a client routes by slot are proof, until one lies outside the share", () => {
  for (const share of SHARES) {
    const evidence = new SlotEvidence([share]);
    const slots = Array.from({ length: 3000 }, (_, n) => slotOf(`key:${n}`));
    for (const slot of slots) if (share[slot] !== 0) evidence.add(slot);
    expect(evidence.isProof).toBe(true);
    evidence.add(share.indexOf(0));
    expect([evidence.isRefuted, evidence.isProof]).toEqual([true, false]);
  }
});

it("half of the slots are no evidence", () => {
  expect(shareOf([{ from: 0, to: SLOTS / 2 - 1 }])).toBeUndefined();
});
