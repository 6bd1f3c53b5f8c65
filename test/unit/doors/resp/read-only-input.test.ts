// Tests which input may run after an outage without a check that its client is still connected.
import { expect, it } from "vitest";
import { fromLatin1 } from "../../../../src/base/latin1.ts";
import { isReadOnlyInput } from "../../../../src/doors/resp/read-only-input.ts";

const FLAGS: Record<string, string[]> = {
  get: ["readonly"],
  blpop: ["write", "blocking"],
  xread: ["readonly", "blocking"],
};

const isRead = (request: string) => isReadOnlyInput(fromLatin1(request), (name) => FLAGS[name]);

it("a blocking command does not count as a read, even if it changes no data", () => {
  expect(isRead("*2\r\n$3\r\nGET\r\n$1\r\nk\r\n")).toBe(true);
  expect(isRead("*3\r\n$5\r\nBLPOP\r\n$1\r\nk\r\n$1\r\n0\r\n")).toBe(false);
  expect(isRead("*4\r\n$5\r\nXREAD\r\n$7\r\nSTREAMS\r\n$1\r\nk\r\n$1\r\n$\r\n")).toBe(false);
});
