// Members return to the previous release after their LMDB databases have been converted.
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { PREVIOUS, releasedMain } from "./package/released.ts";
import { ask } from "./package/upgrade-load.ts";
import { CURRENT, startUpgradedRing } from "./package/upgraded-ring.ts";

const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];

it.for([
  { mode: "a ring", flags: QUORUM },
  { mode: "a strict cluster", flags: ["--strict", "all"] },
])("$mode is upgraded and rolled back member by member", async ({ flags }, context) => {
  const released = releasedMain(context, PREVIOUS.release);
  const ring = await startUpgradedRing(released, [...flags, "--format-upgrade", "postpone"]);
  const { members, folders } = ring;
  const keys: string[] = [];
  for (const main of [CURRENT, released]) {
    for (const [index, member] of members.entries()) {
      const other = members[(index + 1) % members.length]!;
      await member.stop();
      // In a ring, the other member stores this write as a hint.
      const key = `key${keys.length}`;
      await expect.poll(() => ask(other, "SET", key, key).catch(String)).toBe("OK");
      keys.push(key);
      await ring.restart(member, main);
      expect(await ask(member, "MGET", ...keys)).toEqual(keys);
      expect(member.log).not.toMatch(/damaged|set aside/);
      expect(readdirSync(folders[index]!)).toContain("ringlet.records");
      expect(statSync(join(folders[index]!, "ringlet.mdb")).size).toBeLessThan(4096);
    }
  }
  await ring.cluster.equal();
});
