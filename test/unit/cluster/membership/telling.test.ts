// Tests how members learn a topology that is too large to send in every hello.
import { expect, it } from "vitest";
import { differenceOf, withDifference } from "../../../../src/cluster/membership/differences.ts";
import type { TopologyDocument } from "../../../../src/cluster/membership/document.ts";
import { firstDocument, nextStep } from "../../../../src/cluster/membership/edits.ts";
import { decodeAnswer, decodeMessage } from "../../../../src/cluster/membership/messages.ts";
import { withMember, withoutMember } from "../../../../src/cluster/membership/plans.ts";
import {
  decode,
  readTold,
  Telling,
  versionIn,
} from "../../../../src/cluster/membership/telling.ts";
import { buildTopology } from "../../../../src/cluster/placement/topology.ts";
import type { LinkSession } from "../../../../src/link/link.ts";

const listen = { host: "10.0.0.1", port: 8101 };
const seeds = ["10.0.0.2:8101:r1:dc:2147483648", "10.0.0.3:8101:r2:dc:0"];
const FIRST = firstDocument(
  buildTopology({ listen, datacenter: "dc", rack: "r1", tokens: "0", seeds }),
);
const WISH = { address: { host: "10.0.0.9", port: 8101 } };

/** All versions of a join and a leave. */
function versions(): TopologyDocument[] {
  const all = [FIRST, withMember(FIRST, WISH, { id: "a", since: 1 })];
  while (all.at(-1)!.change !== undefined) all.push(nextStep(all.at(-1)!));
  all.push(withoutMember(all.at(-1)!, all.at(-1)!.members[0]!, { id: "b", since: 2 }));
  while (all.at(-1)!.change !== undefined) all.push(nextStep(all.at(-1)!));
  return all;
}

/** Told from one member to another, as JSON. */
const sent = <T>(value: T): T => JSON.parse(JSON.stringify(value)) as T;

it("each topology version can be rebuilt from the previous version and a diff", () => {
  const all = versions();
  for (const [i, before] of all.slice(0, -1).entries()) {
    const after = sent(all[i + 1]!);
    const difference = sent(differenceOf(before, after));
    expect(withDifference(before, difference)).toEqual(after);
    expect(withDifference(after, difference)).toBeUndefined();
  }
});

it("members with the previous topology version get a diff, and others the full document", () => {
  const [, , writing, copying] = versions() as [
    unknown,
    unknown,
    TopologyDocument,
    TopologyDocument,
  ];
  const told: Uint8Array[] = [];
  const requests = { tell: (_: unknown, __: number, body: Uint8Array) => void told.push(body) };
  const telling = new Telling(requests, writing, 100);
  telling.replace(copying, writing);
  expect(telling.facts).toEqual({ documentVersion: copying.version });
  expect(versionIn(telling.facts)).toBe(copying.version);
  for (const [since, present] of [
    [writing.version, writing],
    [0, FIRST],
  ] as const) {
    expect(readTold(decodeAnswer(telling.after(since, copying)), present)).toEqual(sent(copying));
  }
  expect(telling.after(writing.version, copying).length).toBeLessThan(
    telling.after(0, copying).length,
  );
  telling.tellNewest({} as LinkSession);
  expect(decodeMessage(told[0]!)).toEqual({ type: "newest", document: sent(copying) });
});

it("an accept request carries a diff, which a voter with another version cannot reconstruct", () => {
  const [, waiting, writing] = versions() as [unknown, TopologyDocument, TopologyDocument];
  const telling = new Telling({ tell() {} }, waiting, 100);
  const accepted = { ballot: { round: 1, by: 0 }, document: writing };
  const knows = "digest";
  const message = decodeMessage(telling.encode({ type: "accept", accepted, knows }, waiting));
  expect(decode(message, waiting)).toEqual({ type: "accept", accepted: sent(accepted), knows });
  expect(decode(message, FIRST)).toMatchObject({
    accepted: { document: { version: writing.version, members: [] } },
  });
});
