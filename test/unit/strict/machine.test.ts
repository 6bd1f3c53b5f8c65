// What an entry does depends on the log and the state alone.
import { expect, it } from "vitest";
import { Member } from "./machine-under-test.ts";

it("takes an argument that is longer than the limit of this member: the one that was asked has another", () => {
  const member = new Member().begin();
  const length = 2 ** 20 + 1;
  expect(member.run(`SET long ${"x".repeat(length)}`, "STRLEN long")).toBe(`+OK\r\n:${length}\r\n`);
});
