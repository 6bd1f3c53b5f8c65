// Tests that the defaults of --answer-as and --one-server raise no alarm during an upgrade.
import { expect, it } from "vitest";
import { startInProcess } from "../system/cluster/in-process.ts";
import { places } from "../system/helpers/cluster-harness.ts";
import {
  countNamed,
  onAll,
  open,
  STRICT,
  statusOf,
  type Three,
} from "../system/one-url/member-clients.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";

it("members of two releases with the same flags report no differing settings", async (context) => {
  const main = releasedMain(context, PREVIOUS.release);
  const cluster = await startInProcess({
    places: places(3),
    processes: [0],
    flags: STRICT,
    runOf: (index) => (index === 0 ? { main } : {}),
  });
  await cluster.ready();
  const all = cluster.members as Three;
  for (const member of all) {
    await expect.poll(() => statusOf(member)).toMatch(/^(Healthy|At risk)/);
    expect(await statusOf(member)).not.toContain("differ");
  }
  const [, newer] = await onAll(all, (member) => open(member, "worker"));
  expect(countNamed(await newer!("CLIENT LIST"), "worker")).toBe(3);
});
