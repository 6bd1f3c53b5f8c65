// Tests that a member of release 0.9.0 never serves a user that is bound to databases.
import { expect, it } from "vitest";
import type { ClusterMember } from "../system/helpers/cluster-harness.ts";
import { releasedMain } from "./package/released.ts";
import { CURRENT, startUpgradedRing } from "./package/upgraded-ring.ts";

const BIND = "ACL SETUSER tenant on >pw ~* &* +@all db=1".split(" ");
const SCRIPT = ["EVAL", "return redis.call('incr', KEYS[1])", "1", "n"];

/** Resolves to the reply to a command of the bound user. */
const asTenant = async (member: ClusterMember, database: string, command: string[]) =>
  (await member.send(["AUTH", "tenant", "pw"], ["SELECT", database], command))[2];

it.for([
  ["a ring", []],
  ["a strict cluster", ["--strict", "all"]],
] as const)(
  "%s refuses db= during an upgrade, and a member that is rolled back refuses the user",
  { timeout: 120_000 },
  async ([, flags], context) => {
    const released = releasedMain(context, "51df7e8f");
    const ring = await startUpgradedRing(CURRENT, flags);
    const [first, second, last] = ring.members;
    await ring.restart(last, released);
    expect((await first.send(BIND))[0]).toMatch(/^-.* a member runs release 0\.9\.0/);

    await ring.restart(last, CURRENT);
    expect(await first.send(BIND)).toEqual(["+OK\r\n"]);
    await last.stop();
    expect(await asTenant(second, "1", SCRIPT)).toBe(":1\r\n");

    await ring.restart(last, released);
    for (const database of ["0", "1"]) {
      expect(await asTenant(last, database, ["GET", "n"])).toMatch(/^-NOPERM/);
    }
    expect(await asTenant(first, "1", SCRIPT)).toMatch(/^-NOPERM until all members are upgraded/);
    expect(await asTenant(first, "1", ["INCR", "n"])).toBe(":2\r\n");
    expect((await last.send(["SELECT", "1"], ["GET", "n"]))[1]).toBe("$1\r\n2\r\n");
    // The binding survives a change of the users by the earlier release.
    expect(await last.send(["ACL", "SETUSER", "tenant", ">other"])).toEqual(["+OK\r\n"]);

    await ring.restart(last, CURRENT);
    expect(await asTenant(last, "1", SCRIPT)).toBe(":3\r\n");
    expect(await asTenant(last, "0", ["MOVE", "n", "0"])).toMatch(/^-NOPERM No permissions/);
  },
);
