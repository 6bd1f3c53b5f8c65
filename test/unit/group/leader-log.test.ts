/** Tests that every member of a Raft group logs each change of leader, with its reason. */
import { expect, it } from "vitest";
import { type Logger, SILENT } from "../../../src/base/logger.ts";
import { type GroupNode, GroupWorld } from "../../../src/sim/group/group-world.ts";

/** Returns what the old leader and the others, including a learner, log after `cause`. */
async function loggedAfter(cause: (leader: GroupNode, group: GroupWorld) => unknown) {
  const lines = new Map<string, string[]>();
  const logOf = (node: string): Logger => {
    const at =
      (level: string): Logger["info"] =>
      (text, fields) => {
        if (fields?.previous === undefined) return;
        lines.set(node, [...(lines.get(node) ?? []), `${level}: ${fields.reason}`]);
        expect([text, fields.previous]).toEqual([
          `${group.leader!.name} is the Raft leader now.`,
          old.name,
        ]);
      };
    return { ...SILENT, info: at("info"), warn: at("warn") };
  };
  const group = new GroupWorld({ seed: "log", nodes: 4, voters: 3, kinds: [], logOf });
  await group.start();
  const old = group.leader!;
  cause(old, group);
  await group.world.until(() => lines.size >= 3, 30_000);
  group.heal();
  await group.world.advance(1000);
  expect(group.world.failures).toEqual([]);
  const others = othersOf(old, group).flatMap(({ name }) => lines.get(name));
  return { old: lines.get(old.name), others };
}

const othersOf = (node: GroupNode, { nodes }: GroupWorld) => nodes.filter((one) => one !== node);

it("logs a crash of the leader", async () => {
  const { others } = await loggedAfter((leader) => leader.crash());
  expect(others).toEqual(Array(3).fill("info: the connection to the previous leader was lost"));
});

it("logs a leader that hangs", async () => {
  const { others } = await loggedAfter((leader) => leader.process!.pause());
  expect(others).toEqual(Array(3).fill(expect.stringMatching(/^info: .*(silent|lost contact)/)));
  expect(others.join()).toContain("election timeout");
});

it("a leader that was cut off logs why it stepped down", async () => {
  const { old } = await loggedAfter((leader, group) => {
    leader.isSendOnly = true;
    group.world.schedule(1500, "heal", () => {
      leader.isSendOnly = false;
    });
  });
  expect(old).toEqual(["info: the previous leader lost contact with a majority of the voters"]);
});

it("all members log the reason for a transfer", async () => {
  const { old, others } = await loggedAfter((leader, group) =>
    group.node(3).group!.manage("lead", othersOf(leader, group)[0]!.name),
  );
  expect([...old!, ...others]).toEqual(Array(4).fill("info: an operator requested it"));
});

it("all members log that the leader was slow", async () => {
  const { others } = await loggedAfter((leader) => {
    leader.networkDelayMs = 80;
  });
  expect(others).toEqual(Array(3).fill("info: the previous leader was slow"));
});
