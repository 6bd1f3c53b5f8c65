// Every member ends up with the current progress of the others, which a membership change waits for.
import { expect, it, vi } from "vitest";
import { Keepers } from "./keepers.ts";

it.each([
  ["a new link", { awaitsWrites: true }],
  ["the leader", { isLinked: false }],
])("corrects a passing state that was reported only to %s", async (recipient, passing) => {
  const world = new Keepers(3);
  const [leader, member] = [world.members.get(0)!, world.members.get(1)!];
  const reported = () => leader.keeper.toldBy(member);
  const wait = (ms: number) => {
    const end = world.nowMs + ms;
    return world.until(() => world.nowMs >= end, 2 * ms);
  };
  await wait(1000);
  const { progress } = member.keeper;
  const before = reported();

  const spy = vi.spyOn(member.keeper, "progress", "get");
  spy.mockReturnValue({ ...progress, ...passing });
  if (recipient === "the leader") member.keeper.messenger.tick();
  else member.greet(leader);
  spy.mockRestore();
  await world.until(() => reported() !== before, 10);
  expect(reported()).toMatchObject(passing);

  await wait(1000);
  expect(reported()).toEqual(progress);
});
