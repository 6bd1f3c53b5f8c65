import { expect, it } from "vitest";
import { LOG_VERSION } from "../../../../src/base/log-version.ts";
import { encodeTransaction } from "../../../../src/strict/log/transaction.ts";
import { Member, proposalOf } from "../machine-under-test.ts";

const KEY = { database: 0, key: new TextEncoder().encode("s") };

function apply(member: Member, step: "watch" | "release"): void {
  const bytes = encodeTransaction({ [step]: [KEY] });
  member.applyUnit({ ...proposalOf("", false), isTransaction: true, bytes });
}

/** Returns a member whose stream has been watched and then consumed, and the watched version. */
function consumed(logVersion: number): [Member, string] {
  const member = new Member().begin().switchTo(logVersion);
  member.run("XADD s 1-0 f v", "XGROUP CREATE s g 0");
  apply(member, "watch");
  const version = member.machine.versionOf(KEY);
  member.run("XREADGROUP GROUP g c STREAMS s >");
  return [member, version];
}

it("a member that is restored during a WATCH has the same version of the stream", () => {
  const [one, version] = consumed(LOG_VERSION.watchIgnoresGroups);
  const other = new Member();
  other.machine.resume(
    Array.from(one.machine.parts(), (part) => part.slice()),
    one.machine.index,
  );
  for (const member of [one, other]) {
    expect(member.run("XACK s g 1-0")).toBe(":1\r\n");
    expect(member.machine.versionOf(KEY)).toBe(version);
    apply(member, "release");
    expect(member.machine.store!.watchedStreams.aliases.size).toBe(0);
  }
});

it("consumers change the version of a stream in older log versions", () => {
  const [member, version] = consumed(LOG_VERSION.waitInScripts);
  expect(BigInt(member.machine.versionOf(KEY))).toBeGreaterThan(BigInt(version));
  expect(member.machine.store!.watchedStreams.aliases.size).toBe(0);
});
