// Deploys and kills real processes under continuous writes. deployments.breadth.test.ts has the full size.
// Runs alone.

import { expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { Fleet, NO_VIOLATIONS } from "./fleet.ts";

it("keeps the data and the locks when every instance is replaced", async () => {
  const fleet = new Fleet((await freePorts(1))[0], { strict: "all" });
  fleet.pauseMs = breadth(100, fleet.pauseMs);
  onTestFinished(() => fleet.close());
  await fleet.scaleTo(3);
  await fleet.fill(1000);
  await fleet.scaleTo(6);
  await fleet.scaleTo(3);
  expect(fleet.errors).toEqual([]);
  expect(await fleet.violations()).toEqual(NO_VIOLATIONS);

  // The negative control.
  await fleet.run("DEL", "key:0", "total");
  fleet.holds.push(fleet.holds[0]!);
  expect(Object.values(await fleet.violations())).not.toContain(0);
});
