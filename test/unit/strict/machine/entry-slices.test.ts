/** Tests that an entry has the same effect and replies wherever a member pauses it. */
import { expect, it } from "vitest";
import { LOG_VERSION } from "../../../../src/base/log-version.ts";
import { completeReplies } from "../../../../src/strict/clients/complete-replies.ts";
import { fillFilter, itemsOf } from "../../store/large-filter.ts";
import { Member, proposalOf } from "../machine-under-test.ts";

const LINES = [
  "SADD s a b c d e f g h",
  'JSON.SET d $ {"n":0}',
  "SPOP s 2",
  "JSON.NUMINCRBY d $.n 1",
  "SET volatile 1 PX 1",
  "SUNIONSTORE t s s",
  "SPOP t",
  "JSON.GET s",
  "XADD x * f v",
  "INCRBYFLOAT f 0.5",
  "INCRBYFLOAT f 5e-1",
  "XADD x * f v",
  "JSON.NUMINCRBY d $.n 1",
];

it("members that pause after every command reach the state of a member that never pauses", () => {
  const start = () => new Member().begin().switchTo(LOG_VERSION.jsonAndSearch);
  const [steady, paused, follower] = [start(), start(), start()];
  paused.isSliceOver = follower.isSliceOver = () => true;
  const proposals = LINES.map((line) => proposalOf(line, false));
  for (let entry = 0; entry < 3; entry++) {
    expect(paused.runTogether(proposals)).toEqual(steady.runTogether(proposals));
    follower.follow(proposals);
    expect([paused.state, follower.state]).toEqual([steady.state, steady.state]);
  }
  expect(Math.min(paused.pauses, follower.pauses)).toBeGreaterThanOrEqual(15);
});

it("pauses within the copy of a large filter, and reaches the same state", () => {
  const start = () => new Member().begin().switchTo(LOG_VERSION.bloomFilters);
  const [steady, paused] = [start(), start()];
  paused.isSliceOver = () => true;
  const fill = fillFilter("from", itemsOf("item", 1500), 1e8).join(" ");
  const lines = [fill, "COPY from to", "COPY from to", "BF.CARD to"];
  const proposals = lines.map((line) => proposalOf(line, false));
  expect(paused.runTogether(proposals)).toEqual(steady.runTogether(proposals));
  expect(paused.machine.store!.newestStamp).toBe(steady.machine.store!.newestStamp);
  expect(paused.pauses).toBeGreaterThan(lines.length + 1);
});

it("finds the complete replies wherever they are cut off", () => {
  const replies = [
    "+OK\r\n",
    "$4\r\n\r\n\r\n\r\n",
    "*-1\r\n",
    "*2\r\n*0\r\n$-1\r\n",
    "%1\r\n$0\r\n\r\n~1\r\n,1.5\r\n",
    "_\r\n",
  ];
  const bytes = new TextEncoder().encode(replies.join(""));
  const ends = replies.map((_, index) => replies.slice(0, index + 1).join("").length);
  for (let cut = 0; cut <= bytes.length; cut++) {
    const whole = ends.filter((end) => end <= cut);
    const expected = { count: whole.length, length: whole.at(-1) ?? 0 };
    expect(completeReplies(bytes.subarray(0, cut))).toEqual(expected);
  }
});
