/** Tests members that pause repeatedly, each time at a different point between two pings. */
import { expect, it } from "vitest";
import { type HealthChange, MemberWorld } from "../../../src/sim/member-world.ts";

it("a paused member is not declared dead even if a ping was lost just before the pause", () => {
  const found: HealthChange[] = [];
  const world = new MemberWorld({
    seed: "a",
    members: 8,
    loss: 0.01,
    onHealth: (change) => found.push(change),
  });
  world.run(5000);
  found.length = 0;
  for (let pause = 0; pause < 300; pause++) {
    world.pause(pause % 8, 2000);
    world.run(10_000 + ((pause * 130) % 1000));
  }
  expect(found.filter(({ health }) => health === "dead")).toEqual([]);
});
