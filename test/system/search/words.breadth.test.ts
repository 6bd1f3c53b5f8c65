// Restarts processes that have a large dictionary.
import { join } from "node:path";
import { expect, it } from "vitest";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import { type ClusterMember, places, startCluster } from "../helpers/cluster-harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";

const WORDS = Array.from({ length: 100_000 }, (_, i) => `word${i}`).sort();

const run = async (member: ClusterMember, line: string) =>
  decodeReply((await member.send(line.split(" ")))[0]!);

it.each([
  ["a ring", ["--read-consistency", "dc_quorum"]],
  ["a strict database", ["--strict", "all"]],
])("%s keeps 100,000 words and its synonyms when all members are killed", async (_, flags) => {
  const folder = temporaryFolder();
  const cluster = await startCluster({
    places: places(2),
    flags,
    flagsOf: (index) => ["--data", join(folder, String(index))],
  });
  await cluster.ready();
  const [first, second] = cluster.members as [ClusterMember, ClusterMember];
  await run(first, "FT.DICTADD flushed word");
  await run(second, "FLUSHALL");
  expect(await run(first, `FT.DICTADD d ${WORDS.join(" ")}`)).toBe(WORDS.length);
  for (const line of [
    "FT.DICTDEL d word0",
    "FT.CREATE i SCHEMA t TEXT",
    "FT.SYNUPDATE i g dropped",
    "FT.DROPINDEX i",
    "FT.CREATE i SCHEMA t TEXT",
    "FT.SYNUPDATE i g car",
  ]) {
    expect(await run(second, line)).not.toHaveProperty("error");
  }

  await Promise.all(cluster.members.map((member) => member.kill()));
  await Promise.all(cluster.members.map((member) => member.start()));
  await cluster.ready();
  expect(await run(second, "FT.DICTDUMP d")).toEqual(WORDS.slice(1));
  expect(await run(first, "FT.DICTDUMP flushed")).toEqual([]);
  expect(await run(first, "FT.SYNDUMP i")).toEqual(["car", ["g"]]);
  expect(await run(first, "FT.SPELLCHECK i ward99999 TERMS INCLUDE d")).toEqual([
    ["TERM", "ward99999", [["0", "word99999"]]],
  ]);
});
