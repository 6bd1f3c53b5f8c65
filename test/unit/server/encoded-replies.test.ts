import fc from "fast-check";
import { expect, it } from "vitest";
import { repliesEnd } from "../../../src/engine/encoded-replies.ts";

const endOf = (text: string) => repliesEnd(Buffer.from(text, "latin1"), 0, 1);

it.each(["$ ls\r\n", "= 1\r\n", "* item\r\n", "~ 1\r\n", "% 1\r\n", "$4294967290\r\n"])(
  "%j has a negative size, and is not a reply",
  (line) => expect(endOf(`${line}+OK\r\n`)).toBe(-1),
);

it.each(["+ ok\r\n", "-ERR a long error message\r\n", ":4294967290\r\n", "$-1\r\n", "*-1\r\n"])(
  "%j has no size, and is a whole reply",
  (reply) => expect(endOf(`${reply}+OK\r\n`)).toBe(reply.length),
);

it("the end of a reply in arbitrary bytes is after its start and within the bytes", () => {
  const byte = fc.oneof(fc.constantFrom(...Buffer.from("$*%~=-\r\n 09")), fc.nat(255));
  fc.assert(
    fc.property(fc.array(byte, { maxLength: 60, size: "max" }), fc.nat(10), (bytes, start) => {
      const end = repliesEnd(Uint8Array.from(bytes), start, 1);
      expect(end === -1 || (end > start && end <= bytes.length)).toBe(true);
    }),
    { numRuns: 2000 },
  );
});
