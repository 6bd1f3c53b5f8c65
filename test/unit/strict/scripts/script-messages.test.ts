// Tests which messages of scripts reach the subscribers of a strict member. Time is virtual.
import { expect, it, vi } from "vitest";
import { groupOf, strictRing } from "../../cluster/membership/strict-ring.ts";
import { THREE } from "../../ring/simulated-ring.ts";

it("a member that applies a script during an election delivers its message", async () => {
  const ring = await strictRing(THREE, { groupHeartbeatMs: 50, groupElectionMs: 300 });
  const leader = ring.nodes.find((node) => groupOf(node).leads)!;
  const follower = ring.nodes.find((node) => node !== leader)!;
  const [publisher, subscriber] = [await ring.connect(leader), await ring.connect(follower)];
  await subscriber.run("SUBSCRIBE news");

  // The follower learns of the commit, but loses its leader before it applies the entry.
  const { machine } = follower.served!.dispatcher.strict!;
  const { index } = machine;
  const raft = groupOf(follower).own.raft!;
  const ready = vi.spyOn(raft, "ready").mockReturnValue(undefined);
  expect(await publisher.run("EVAL|return redis.call('PUBLISH', 'news', 'sent')|0")).toBe(0);
  await ring.settle(200);
  ring.partition("block", follower);
  await ring.until(() => groupOf(follower).leader === undefined);
  expect(machine.index).toBe(index);
  ready.mockRestore();
  await ring.until(() => machine.index > index);

  await ring.settle();
  expect(subscriber.replies).toEqual([["message", "news", "sent"]]);
});
