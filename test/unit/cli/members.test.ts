// Tests the options, the layout and the merged statistics of `ringlet serve --members`.
import { beforeEach, describe, expect, it } from "vitest";
import { readInvocation } from "../../../src/cli/arguments/options.ts";
import { checkMembers } from "../../../src/cli/members/check.ts";
import { mergeHistory } from "../../../src/cli/members/merge-history.ts";
import { mergeMetrics } from "../../../src/cli/members/merge-metrics.ts";
import { foundingTopology } from "../../../src/cluster/membership/founding.ts";
import type { ClusterOptions } from "../../../src/cluster/placement/cluster-options.ts";
import { rackToJoin } from "../../../src/cluster/placement/peer-layout.ts";
import { readPeerList } from "../../../src/cluster/placement/peer-list.ts";
import { ServingMembers } from "../../../src/server/clustering/serving-members.ts";

function membersIn(line: string, environment = {}, file = "") {
  const invocation = readInvocation(["serve", ...line.split(" ")], environment, () => file);
  if (invocation.command !== "serve") throw new Error("not a server");
  return checkMembers(invocation.options);
}

const IS_WINDOWS = process.platform === "win32";

it("--members is accepted on Linux and macOS, and refused on Windows", () => {
  if (IS_WINDOWS) expect(() => membersIn("--members 2")).toThrow("needs Node.js on Linux or macOS");
  else expect(membersIn("--members 2")).toBe(2);
});

describe("--members", () => {
  beforeEach(({ skip }) => skip(IS_WINDOWS, "--members is not available on Windows"));

  it("comes from a flag, a variable, a redis.conf or a YAML file", () => {
    expect(membersIn("--members=8")).toBe(8);
    expect(membersIn("--port 0", { RINGLET_MEMBERS: " Auto " })).toBe("auto");
    expect(membersIn("redis.conf", {}, "members 3\r\n")).toBe(3);
    expect(membersIn("a.yml", {}, "pool:\n  listen: 127.0.0.1:7000\n  members: 4\n")).toBe(4);
  });

  it.each([
    ["--members 0", "a whole number from 1 to 64, or auto"],
    ["--members 65", "a whole number from 1 to 64, or auto"],
    ["--members 2.5", "a whole number from 1 to 64, or auto"],
    ["--members 2 --hash murmur", "--members and --hash murmur cannot be combined"],
    ["--members 2 --tokens 0", "--members and --tokens cannot be combined"],
    ["--members 2 --rack east", "--members and --rack cannot be combined"],
    ["--members 2 --dyn-listen 10.0.0.1:8101", "link over 127.0.0.1"],
    ["--members 2 --leave-on-stop yes", "ringlet ring plan --remove"],
  ])("%s is refused with the remedy", (line, message) => {
    expect(() => membersIn(line)).toThrow(message);
  });
});

describe("the layout of machines", () => {
  const optionsOf = (peers: readonly string[], members: number): ClusterOptions => ({
    peers,
    tokens: [],
    hash: "slot",
    listen: { host: "10.0.0.1", port: 8101 },
    machine: { members, isAlone: false },
  });
  const hosts = (count: number) => Array.from({ length: count }, (_, i) => `10.0.0.${i + 1}`);
  const documentOf = (options: ClusterOptions) =>
    foundingTopology(options, readPeerList(options), options.listen).document;

  it.each([1, 2, 3, 4, 7])("puts each of %i machines into one rack", (count) => {
    const { members } = documentOf(optionsOf(hosts(count), 4));
    expect(members).toHaveLength(4 * count);
    expect(new Set(members.map(({ rack }) => rack)).size).toBe(Math.min(3, count));
    expect(new Set(members.map(({ address, rack }) => `${address.host} ${rack}`)).size).toBe(count);
  });

  it("numbers the members of a rack, and derives their ports from the machine's", () => {
    const { members } = documentOf(optionsOf(hosts(3), 3));
    expect(members.slice(3, 6).map(({ place, address }) => [place, address])).toEqual([
      ["localdc/rack2/0", { host: "10.0.0.2", port: 8101 }],
      ["localdc/rack2/1", { host: "10.0.0.2", port: 8302 }],
      ["localdc/rack2/2", { host: "10.0.0.2", port: 8303 }],
    ]);
  });

  it("gives a further member the rack of its machine, even if another rack is smaller", () => {
    const { members } = documentOf(optionsOf(hosts(4), 1));
    const list = readPeerList(optionsOf(hosts(4), 2));
    expect(rackToJoin(list, list.peers.at(-1)!, members)).toBe("rack1");
  });

  it("refuses entries whose members would share a port", () => {
    const options = optionsOf(["127.0.0.1:7101", "127.0.0.1:7102"], 3);
    expect(() => readPeerList(options)).toThrow("would both use 127.0.0.1:7303");
  });
});

it("a remote client gets the machine's address for members that link over loopback", () => {
  const view = (port: number) => ({
    member: { id: "1", place: `${port}`, address: { host: "127.0.0.1", port } },
    clients: { host: "0.0.0.0", port },
    hints: {},
  });
  const serving = new ServingMembers({
    members: { list: () => [view(8202), view(8203)] },
    clientAddress: () => undefined,
  } as never);
  const all = serving.all({ facts: { localAddress: "10.0.0.1:8102" } } as never);
  expect(all.map(({ address }) => address.host)).toEqual(["10.0.0.1", "10.0.0.1"]);
});

it("merged metrics have each family once, and a label for the member", () => {
  const text = '# TYPE a gauge\n# HELP a A.\na 1\n# TYPE b counter\nb_total{code="x y"} 2\n# EOF\n';
  const merged = mergeMetrics([
    { index: 0, text, restarts: 0 },
    { index: 1, text: undefined, restarts: 3 },
    { index: 2, text, restarts: 0 },
  ]);
  expect(merged).toContain('ringlet_local_member_up{local_member="1"} 0\n');
  expect(merged).toContain('ringlet_local_member_restarts_total{local_member="1"} 3\n');
  expect(merged.slice(merged.indexOf("# TYPE a ")).split("\n")).toEqual([
    ...["# TYPE a gauge", "# HELP a A.", 'a{local_member="0"} 1', 'a{local_member="2"} 1'],
    "# TYPE b counter",
    'b_total{local_member="0",code="x y"} 2',
    'b_total{local_member="2",code="x y"} 2',
    ...["# EOF", ""],
  ]);
});

it("merged charts add up the members that were running at each time", () => {
  const sample = (at: number) => ({ at, commandsPerSecond: 10, usedBytes: 1, residentBytes: 2 });
  const merged = mergeHistory([[sample(1500)], [0, 2000, 4000, 6000].map(sample)]);
  expect(merged.map(({ commandsPerSecond }) => commandsPerSecond)).toEqual([10, 20, 20, 10]);
});
