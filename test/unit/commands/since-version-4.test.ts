/** The commands and options from Redis 8 and Valkey 9 in clusters with older members. */
import { expect, it } from "vitest";
import { LOG_VERSION } from "../../../src/base/log-version.ts";
import { Harness } from "../store/harness.ts";
import { Cluster } from "../strict/cluster-under-test.ts";
import { Member } from "../strict/machine-under-test.ts";

const OPTIONS = [
  "SET a 2 IFEQ 1",
  "SET a 2 IFNE 2 EX 0",
  "GEOSEARCH g BYPOLYGON 3 0 0 4 0 2 4",
  "GEOSEARCHSTORE a g BYPOLYGON 2 0 0 4 0 2 4",
];
const COMMANDS = [
  "DELEX a",
  "DELIFEQ a 1",
  "MSETEX 1 a 2",
  "XDELEX s IDS 1 1-1",
  "XACKDEL s g IDS 1 1-1",
];

it.each(OPTIONS)("%s is a syntax error before log version 4, as in older releases", (line) => {
  const member = new Member().begin();
  expect(member.run("SET a 1", line)).toBe("+OK\r\n-ERR syntax error\r\n");
  member.switchTo(LOG_VERSION.offlineDevices);
  expect(member.run(line, "GET a")).toBe("-ERR syntax error\r\n$1\r\n1\r\n");
  expect(member.switchTo(LOG_VERSION.jsonAndSearch).run(line)).not.toContain("syntax error");
});

it.each([LOG_VERSION.offlineDevices, LOG_VERSION.jsonAndSearch])(
  "a script can call the commands only from log version 4 on (version %i)",
  async (version) => {
    const cluster = await Cluster.start({ versions: [version, version, version] });
    const script = ["EVAL", "return redis.pcall(unpack(ARGV))", "0"];
    for (const line of COMMANDS) {
      const reply = await cluster.run(cluster.leader, ...script, ...line.split(" "));
      expect(reply).toMatch(version < 4 ? /^-ERR .*needs log version 4/ : /^[:*]/);
    }
  },
);

it.each([...OPTIONS, ...COMMANDS])("%s is refused in ring format 1", (line) => {
  const harness = new Harness({ tombstones: true });
  const words = line.split(" ");
  expect(harness.raw(...words)).toMatch(/^-ERR a ring has no .* format 8/);
  harness.store.useRingFormat();
  expect(harness.raw(...words)).not.toContain("ring format");
});
