/** Tests search indexes in strict databases, through every member and across restarts. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { restartHere, startInProcess } from "../cluster/in-process.ts";
import { places } from "../helpers/cluster-harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";

const words = (line: string) => line.split(" ");
const COUNT = words("FT.SEARCH alias red LIMIT 0 0");
const counted = (count: number) => [`*1\r\n:${count}\r\n`];
const DELETE_FIRST = "return redis.call('DEL', redis.call('FT.SEARCH', 'i', 'red')[2])";

it("every member finds what any member has acknowledged, also after all were killed", async () => {
  const folder = temporaryFolder();
  const cluster = await startInProcess({
    places: places(3),
    processes: [0, 1, 2],
    flags: ["--strict", "all"],
    flagsOf: (index) => ["--data", join(folder, String(index))],
  });
  await cluster.ready();
  const { members } = cluster;
  const [first, second] = members;
  const expectCount = async (count: number) => {
    for (const member of members) expect(await member.send(COUNT)).toEqual(counted(count));
  };
  await first!.send(...Array.from({ length: 3000 }, (_, n) => words(`HSET d:${n} t red`)));
  await first!.send(words("FT.CREATE i PREFIX 1 d: SCHEMA t TEXT"), words("FT.ALIASADD alias i"));
  await expectCount(3000);

  for (const member of members) await member.send(["EVAL", DELETE_FIRST, "0"]);
  await expectCount(2997);
  const replies = await second!.send(["MULTI"], words("HSET d:new t red"), COUNT, ["EXEC"]);
  expect(replies.at(-1)).toBe(`*2\r\n:1\r\n${counted(2998)}`);
  await second!.send(words("PEXPIRE d:new 20"));
  await expect.poll(() => first!.send(COUNT)).toEqual(counted(2997));

  await Promise.all(members.map((member) => member.kill()));
  await restartHere(...members);
  await cluster.ready();
  await expectCount(2997);
  expect(await first!.page("/metrics")).toMatch(/^ringlet_search_documents\S* 2997$/m);
  // A member that has lost its disk copies the keys and the index from the others.
  await second!.stop();
  rmSync(join(folder, "1"), { recursive: true });
  await second!.start();
  await cluster.ready();
  await expectCount(2997);

  await second!.send(words("FT.DROPINDEX i DD"));
  for (const member of members) {
    expect(await member.send(["DBSIZE"], ["FT._LIST"])).toEqual([":0\r\n", "*0\r\n"]);
  }
});
