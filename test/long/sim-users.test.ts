// Changes ACL users in the simulator while members are cut off and restarted, some without data.
import { expect, it } from "vitest";
import { breadth } from "../breadth.ts";
import { seedsToSearch } from "../seed.ts";
import { runUsers } from "../sim/users/users-run.ts";
import { platformUnderTest } from "../unit/sim/platform.ts";
import { settle } from "../unit/sim/settle.ts";

const parts = { platform: platformUnderTest(), settle };
/** A seed that shows the negative control. A plain run needs no other seed. */
const KNOWN_SEED = 13;

it("acknowledged changes of users survive partitions and restarts without data", async () => {
  const outcomes = new Set<string>();
  for (const seed of breadth([KNOWN_SEED], seedsToSearch(1, 200))) {
    const { problems, changes } = await runUsers({ seed: String(seed), ...parts });
    expect(problems, `seed ${seed}`).toEqual([]);
    for (const { kind, outcome } of changes) outcomes.add(`${kind} ${outcome}`);
  }
  expect([...outcomes]).toEqual(expect.arrayContaining(["delete done", "create refused"]));
});

it("the checker detects a member that votes although it has lost its votes", async () => {
  const found = new Set<string>();
  for (const seed of seedsToSearch(1, 40, KNOWN_SEED)) {
    const { problems } = await runUsers({ seed: String(seed), ...parts, hidesLoss: true });
    for (const { checker } of problems) found.add(checker);
    if (found.has("users")) break;
  }
  expect([...found]).toContain("users");
});
