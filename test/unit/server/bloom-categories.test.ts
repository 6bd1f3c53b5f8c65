// The ACL categories of the BF.* commands, which are those of Redis 8.8 with RedisBloom 8.8.
import { expect, it, onTestFinished } from "vitest";
import { commands } from "../../../src/commands/commands.ts";
import { CommandTable } from "../../../src/engine/command-table.ts";
import { withEarlierCategories } from "../../../src/engine/permissions/categories.ts";
import { type Grant, readGrant } from "../../../src/engine/permissions/grant.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";

it("no BF.* command is in @slow, and three are in @fast", async () => {
  const node = await createNode({ listen: false, logLevel: "error" });
  onTestFinished(() => node.close());
  const run = (line: string) => node.execute(line.split(" "), { as: "text" });
  const filterCommands = async (category: string) =>
    ((await run(`ACL CAT ${category}`)) as string[])
      .filter((name) => name.startsWith("bf."))
      .sort();
  expect(await filterCommands("slow")).toEqual([]);
  expect(await filterCommands("fast")).toEqual(["bf.card", "bf.info", "bf.reserve"]);
  await run("ACL SETUSER app on nopass ~* +@all -@slow");
  expect(await run("ACL DRYRUN app BF.ADD seen a")).toBe("OK");
});

it("a ticket's script cannot reach a disabled command through its earlier category", () => {
  const table = new CommandTable(commands, []);
  const rows = ["bf.card", "bf.exists"].map((name) => table.get(name)!);
  const grant = readGrant({ read: ["*"] }) as Grant;
  const encoded = grant.encodedWithout(new Set(["bf.exists"]), rows);
  const decoded = readGrant(JSON.parse(encoded)) as Grant;
  expect(rows.map((row) => decoded.allows(withEarlierCategories(row)))).toEqual([true, false]);
});
