/** Tests that membership messages follow their layouts, and are decoded completely or rejected. */
import { describe, expect, it } from "vitest";
import { toHex } from "../../../src/base/hex.ts";
import {
  decodeMemberMessage,
  encodeMemberMessage,
  type MemberMessage,
} from "../../../src/gossip/member-messages.ts";

const REFUSED = expect.objectContaining({ code: "BAD_MEMBER_MESSAGE" });
const DIGEST = { id: "ab", incarnation: 1, sequence: 2, check: 0xfffffff0 };
const VECTORS: readonly (readonly [MemberMessage, string])[] = [
  [{ kind: "hash", hash: 0x0102030405060708n }, "010807060504030201"],
  [{ kind: "digests", digests: [DIGEST] }, "020100000002000000f0ffffff026162"],
  [{ kind: "digests", digests: [] }, "02"],
  [{ kind: "wanted", ids: ["a", "bc"] }, "030161026263"],
  [{ kind: "records", records: [Uint8Array.of(7, 8)] }, "04020000000708"],
  [{ kind: "ping", number: 5 }, "0505000000"],
  [{ kind: "ack", number: 0xffffffff }, "06ffffffff"],
  [{ kind: "probe", number: 1, id: "z" }, "0701000000017a"],
  [{ kind: "silent", number: 1, heardMs: 300 }, "08010000002c010000"],
  [{ kind: "silent", number: 1, heardMs: Number.POSITIVE_INFINITY }, "0801000000ffffffff"],
  [
    { kind: "accused", accused: "a", by: "b", incarnation: 3, silentMs: 1000 },
    "0903000000e803000001610162",
  ],
];

describe("a message about members", () => {
  it.each(VECTORS)("%o round-trips through the expected bytes", (message, hex) => {
    const body = encodeMemberMessage(message);
    expect(toHex(body)).toBe(hex);
    expect(decodeMemberMessage(body)).toEqual(message);
  });

  it("is refused if it is truncated or has trailing bytes", () => {
    for (const [message] of VECTORS) {
      const body = encodeMemberMessage(message);
      const isList = ["digests", "wanted", "records"].includes(message.kind);
      for (let length = isList ? 2 : 0; length < body.length; length++) {
        if (message.kind === "wanted" && length === 3) continue;
        expect(() => decodeMemberMessage(body.subarray(0, length))).toThrow(REFUSED);
      }
      const longer = Uint8Array.from([...body, 0xff]);
      expect(() => decodeMemberMessage(longer)).toThrow(REFUSED);
    }
  });

  it("is refused when its kind is unknown", () => {
    for (const kind of [0, 99]) {
      expect(() => decodeMemberMessage(Uint8Array.of(kind))).toThrow(REFUSED);
    }
  });
});
