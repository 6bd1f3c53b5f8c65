/** Tests that index definitions are a part of the replicated state of strict databases. */
import { expect, it } from "vitest";
import { LOG_VERSION } from "../../../../src/base/log-version.ts";
import { loadSearchModule } from "../../../../src/runtime/node/wasm/search.ts";
import { SearchEngine } from "../../../../src/search/engine.ts";
import { digestOf, lastPositionOf } from "../../../../src/strict/checks/slice.ts";
import { Cluster } from "../../strict/cluster-under-test.ts";
import { Member } from "../../strict/machine-under-test.ts";

const digest = ({ machine }: Member) =>
  digestOf(machine.store!, { first: 0n, last: lastPositionOf(machine.store!), since: 0n });

it("a copy of the state has the indexes, and data checks cover their definitions", () => {
  const source = new Member().begin().switchTo(LOG_VERSION.jsonAndSearch);
  source.run("FT.CREATE i SCHEMA t TAG", "FT.ALIASADD a i", "HSET k t red");
  const copy = new Member();
  const parts = Array.from(source.machine.parts(), (part) => part.slice());
  copy.machine.resume(parts, source.machine.index);
  expect(copy.read("FT.SEARCH a @t:{red} NOCONTENT")).toBe("*2\r\n:1\r\n$1\r\nk\r\n");
  expect(digest(copy)).toBe(digest(source));
  copy.run("FT.ALIASDEL a");
  expect(digest(copy)).not.toBe(digest(source));
});

it("words need log version 5, and are a part of the state and its data checks", () => {
  const source = new Member().begin().switchTo(LOG_VERSION.trimPolicies);
  source.run("FT.CREATE i SCHEMA t TEXT", "FT.SYNUPDATE i g x y", "FT.DICTADD d a b c");
  source.run("FT.DICTDEL d a", "FT.DICTADD d a");
  const copy = new Member();
  const parts = Array.from(source.machine.parts(), (part) => part.slice());
  copy.machine.resume(parts, source.machine.index);
  expect(copy.read("FT._DUMP")).toBe(source.read("FT._DUMP"));
  expect(digest(copy)).toBe(digest(source));
  copy.run("FT.DICTDEL d b");
  expect(digest(copy)).not.toBe(digest(source));

  const older = new Member().begin().switchTo(LOG_VERSION.jsonAndSearch);
  older.run("FT.DICTADD d a");
  expect(older.read("FT._DUMP")).toBe("*0\r\n");
});

it.each([
  ["FT.CREATE j SCHEMA area GEOSHAPE", "GEOSHAPE"],
  ["FT.CREATE j PAYLOAD_FIELD p SCHEMA t TEXT", "PAYLOAD_FIELD"],
])("%s has no effect before log version 5", (command, option) => {
  const member = new Member().begin().switchTo(LOG_VERSION.jsonAndSearch);
  member.run(command);
  expect(member.read("FT._DUMP")).toBe("*0\r\n");
  member.switchTo(LOG_VERSION.trimPolicies);
  member.run(command);
  expect(member.read("FT._DUMP")).toContain(option);
});

it("before log version 5, a script gets the errors of release 0.2, because it can store them", async () => {
  const cluster = await Cluster.start({
    nodes: 1,
    versions: [LOG_VERSION.jsonAndSearch],
    addSearch: (parts) => new SearchEngine(parts, loadSearchModule),
  });
  const run = (line: string) => cluster.run(cluster.leader, ...line.split(" "));
  await run("FT.CREATE i SCHEMA t TEXT");
  for (const [command, error] of [
    ["FT.CREATE j LANGUAGE german SCHEMA t TEXT", "LANGUAGE german is not supported"],
    ["FT.CREATE j LANGUAGE_FIELD l SCHEMA t TEXT", "LANGUAGE_FIELD is not supported"],
    ["FT.CREATE j FOLDACCENTS SCHEMA t TEXT", "Unknown argument `FOLDACCENTS`"],
    ["FT.SEARCH i x HIGHLIGHT", "-ERR HIGHLIGHT is not supported by Ringlet: remove the option"],
    ["FT.SEARCH i x SUMMARIZE", "-ERR SUMMARIZE is not supported by Ringlet: remove the option"],
  ]) {
    expect(await run(`EVAL return(redis.pcall(unpack(ARGV))) 0 ${command}`)).toContain(error);
  }
});
