// Tests that whatever forbids DUMP also forbids MDUMP, which returns the same payloads.
import { expect, it } from "vitest";
import { connect, MODE_NAMES, MODES, startAll, startOne, threeMembers } from "./nodes.ts";

const SCRIPT = ["EVAL", "return #redis.call('MDUMP', KEYS[1])", "1", "k"] as const;

it.each(MODE_NAMES)("in %s, the rule -dump forbids MDUMP, also in scripts", async (mode) => {
  for (const node of await MODES[mode]({ aclUsers: "user shop on >pw ~* +@all -dump" })) {
    const admin = connect(node).send;
    await expect.poll(() => admin(...SCRIPT)).toBe(1);
    const { send } = connect(node, "shop", "pw");
    expect(await send("MDUMP k")).toMatch(/^NOPERM .* 'mdump' command/);
    expect(await send("DUMPPART k 0 0")).toMatch(/^NOPERM .* 'dumppart' command/);
    expect(await send(...SCRIPT)).toMatch(/no permissions to run the 'mdump' command/);
  }
});

it("applies rules for DUMP and MDUMP in order, and lists them as they were written", async () => {
  const { send } = connect(await startOne({}));
  for (const [rules, isAllowed] of [
    ["-@all +@read -dump", false],
    ["+@all -mdump +@read -dump", false],
    ["-@all +dump", false],
    ["-@all (~* resetchannels +@all -dump)", false],
    ["+@all -dump +@read", true],
    ["+@all -dump +mdump", true],
    ["+@all +mdump -dump", true],
  ] as const) {
    expect(await send(`ACL SETUSER shop reset ~* ${rules}`)).toBe("OK");
    expect(await send("ACL DRYRUN shop MDUMP k"), rules).toMatch(isAllowed ? "OK" : "'mdump'");
    const lines = (await send("ACL LIST")) as string[];
    expect(lines.at(-1)!.slice(-rules.length)).toBe(rules);
  }
});

it("disabling DUMP disables MDUMP for the clients of that member and their scripts", async () => {
  const start = await threeMembers({ strict: "all" });
  const nodes = await startAll((at) => start(at, at === 0 ? {} : { disableCommands: "DUMP" }));
  const [open, closed] = [connect(nodes[0]!).send, connect(nodes[1]!).send];
  await expect.poll(() => open(...SCRIPT)).toBe(1);
  expect(await closed("MDUMP k")).toMatch(/^ERR unknown command/);
  expect(await closed(...SCRIPT)).toMatch(/^NOPERM/);
});
