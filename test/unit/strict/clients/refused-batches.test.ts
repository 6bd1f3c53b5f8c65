// Tests the batches that wait at the leader while a large entry fills the log.
import { expect, it } from "vitest";
import { LARGE_ENTRY_BYTES } from "../../../../src/raft/limits.ts";
import { Raft } from "../../../../src/raft/raft.ts";
import { RefusedBatches } from "../../../../src/strict/clients/refused-batches.ts";
import { Group } from "../../raft/group.ts";

const LARGE = LARGE_ENTRY_BYTES + 1;

function leader() {
  const configuration = { voters: ["a", "b", "c"], outgoing: [], learners: [] };
  const limits = { maxUncommittedBytes: 1000 };
  const group = new Group({ raft: Raft, configuration, isVolatile: true, limits });
  group.elect("a");
  const { raft } = group.member("a");
  const appended: number[] = [];
  const refused = new RefusedBatches((_, batch) => {
    if (raft.propose([batch]).outcome !== "appended") return false;
    appended.push(batch.length);
    return true;
  });
  const offer = (length: number) => refused.offer(raft, new Uint8Array(length), "b");
  return { group, raft, refused, appended, offer };
}

it("batches that a large entry keeps out of the log are appended in order, without being sent again", () => {
  const { group, raft, refused, appended, offer } = leader();
  expect([10, LARGE, 20, LARGE + 1, 30].map(offer)).not.toContain(false);
  expect(appended).toEqual([10]);
  for (let round = 0; round < 4; round++) {
    group.settle();
    refused.retry(raft);
  }
  expect(appended).toEqual([10, LARGE, 20, LARGE + 1, 30]);
});

it("a log that is full of small entries drops further batches", () => {
  expect([900, 900].map(leader().offer)).toEqual([true, false]);
});
