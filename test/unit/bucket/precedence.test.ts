import { describe, expect, it } from "vitest";
import type { RecordHeader, WriterInfo } from "../../../src/bucket/format.ts";
import { Precedence } from "../../../src/bucket/precedence.ts";
import { Site } from "./site.ts";

const STANDALONE = { description: "standalone" };
const INSTANCE = { description: "instance", proof: "proof" };
const startOf = (writer: WriterInfo, slot: number) =>
  ({ writer, slot, term: slot }) as RecordHeader;

describe("a former writer", () => {
  it("asks only an earlier writer for a handover, even if both were fenced", () => {
    const [earlier, later] = [new Precedence(true), new Precedence(true)];
    earlier.noteEnd(1, "fenced");
    expect(earlier.reclaims(startOf(later.identify(STANDALONE), 5))).toBe(false);
    later.noteEnd(5, "fenced");
    expect(later.reclaims(startOf(earlier.identify(STANDALONE), 9))).toBe(true);
    earlier.noteEnd(9, "fenced");
    expect(earlier.reclaims(startOf(later.identify(STANDALONE), 12))).toBe(false);
  });

  it.each([
    [false, "fenced"],
    [true, "handed over"],
  ] as const)("does not ask with bucketTakeover %s after the end '%s'", (hasOption, end) => {
    const precedence = new Precedence(hasOption);
    precedence.noteEnd(5, end);
    expect(precedence.reclaims(startOf({ ...STANDALONE, firstTerm: 1 }, 9))).toBe(false);
  });

  it.each([
    ["fenced", INSTANCE],
    ["handed over", undefined],
  ] as const)("yields to an instance unless it has handed over: %s", (end, owner) => {
    const precedence = new Precedence(false);
    precedence.noteEnd(1, end);
    expect(precedence.yieldsTo(startOf(INSTANCE, 5))).toBe(owner);
  });
});

describe("a process without a secret", () => {
  function start(site: Site, wantsHandover = false) {
    const precedence = new Precedence(wantsHandover);
    return site.candidate({ wantsHandover, mayTakeOver: (head) => !precedence.yieldsTo(head) });
  }

  it("leaves the home alone after the owner's crash, and while the secret is reset", async () => {
    const site = new Site();
    const owner = await site.home({ writer: INSTANCE });
    const laptop = start(site);
    await site.world.advance(5000);
    owner.machine.process.kill();
    await site.world.advance(60_000);
    const reset = await site.result(start(site).opened);
    await site.result(reset.release());
    await site.world.advance(60_000);
    expect(laptop.home).toBeUndefined();
  });

  it("gets a handover with bucketTakeover", async () => {
    const site = new Site();
    const owner = await site.home({ writer: INSTANCE });
    await site.result(start(site, true).opened);
    expect(await site.result(owner.home.ended)).toBe("handed over");
  });
});
