// Tests the commands that a ring routes like host commands, and whose executor uses the kernel.

import { expect, it, vi } from "vitest";
import { LocalCommands } from "../../../../src/ring/commands/local-commands.ts";
import { startRing } from "./simulated-ring.ts";

const lines = (...texts: string[]) => texts.map((text) => text.split(" "));

const REPLIES = Object.entries({
  "SET s abc": "OK",
  "BITCOUNT s": 10,
  "EXPIRE s 100 NX": 1,
  "EXPIRE s 50 GT": 0,
  "PEXPIREAT s 4000000000000": 1,
  "HSET h f 1 g 2": 2,
  "HGETDEL h FIELDS 1 f": ["1"],
  "HRANDFIELD h": "g",
  "HTTL h FIELDS 2 f g": [-2, -1],
  "RPUSH l a b": 2,
  "BLPOP l 0": ["l", "a"],
});

it("runs shortcuts in the executor's kernel, and replicates and counts them", async () => {
  const { nodes, ask, world } = await startRing();
  const spies = (["run", "runInPlace", "readAtOnce"] as const).map((name) =>
    vi.spyOn(LocalCommands.prototype, name),
  );
  const replies = await ask(nodes[1], ...lines(...REPLIES.map(([line]) => line)));
  const hostCalls = spies.flatMap(({ mock }) => mock.calls).length;
  vi.restoreAllMocks();
  expect(replies).toEqual(REPLIES.map(([, reply]) => reply));
  expect(hostCalls).toBe(0);
  const [, , statistics] = await ask(
    nodes[1],
    ...lines("BITCOUNT h", "EXPIRE s 1 NO", "INFO commandstats"),
  );
  expect(statistics).toMatch(/cmdstat_bitcount:calls=2,.*failed_calls=1/);
  expect(statistics).toMatch(/cmdstat_expire:calls=3,.*failed_calls=1/);
  await world.advance(100);
  const reads = lines("RINGLET CONSISTENCY DC_ONE DC_ONE", "EXPIRETIME s", "HKEYS h", "LLEN l");
  for (const node of nodes) {
    expect((await ask(node, ...reads)).slice(1)).toEqual([4_000_000_000, ["g"], 1]);
  }
});
