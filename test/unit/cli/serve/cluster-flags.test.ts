// The flags that make a node a member of a cluster, and those of the other commands.
import { describe, expect, it } from "vitest";
import { variableOf } from "../../../../src/base/settings/flag.ts";
import { readInvocation } from "../../../../src/cli/arguments/options.ts";
import { splitSeeds } from "../../../../src/cluster/placement/seed.ts";
import { buildTopology } from "../../../../src/cluster/placement/topology.ts";
import { CLUSTER_FLAGS } from "../../../../src/conf/cluster-settings.ts";

function cluster(args: readonly string[], environment: Record<string, string> = {}) {
  const invocation = readInvocation(["serve", ...args], environment);
  if (invocation.command !== "serve") throw new Error(`read as ${invocation.command}`);
  return invocation.options.cluster;
}

describe("a node of ringlet serve", () => {
  it("is standalone without --tokens", () => {
    expect(cluster([])).toBeUndefined();
    expect(cluster([], { RINGLET_TOKENS: "" })).toBeUndefined();
  });

  it("is a cluster member with --tokens, and uses the default peer address", () => {
    expect(cluster(["--tokens", "1,2"])).toEqual({
      options: { tokens: "1,2", listen: { host: "127.0.0.1", port: 8101 }, seeds: [], slices: [] },
      secretFile: undefined,
    });
  });

  it("parses every cluster flag", () => {
    const args = [
      ...["--cluster-name", "c", "--datacenter", "d1", "--rack", "r1", "--tokens", "5"],
      ...["--dyn-listen", "0.0.0.0:9101", "--dyn-advertise", "[::1]:9101"],
      ...["--dyn-seeds", "a:1:r:d:1,2,b:1:r:d:3", "--dyn-seeds", "c:1:r:d:4"],
      ...["--dyn-seed-provider", "dns_provider", "--dns-server", "127.0.0.1:53"],
      ...["--hash", "md5", "--hash-tag", "{}", "--distribution", "random-slicing"],
      ...["--slices", "r1:d1:5=18446744073709551615;r:d:1=1", "--slices", "r2:d1:7=3"],
      ...["--cluster-secret-file", "/run/secret", "--join", "a:1,b:2", "--join", "c:3"],
      ...["--cluster-previous-secret-file", "/run/previous"],
    ];
    // These flags cannot be combined with --tokens.
    const derived = ["--peers", "a,b:2", "--replicas", "2"];
    for (const { name } of CLUSTER_FLAGS) expect([...args, ...derived]).toContain(`--${name}`);
    expect(cluster(derived)?.options).toMatchObject({ peers: ["a", "b:2"], replicas: 2 });
    expect(cluster(args)).toEqual({
      options: {
        name: "c",
        datacenter: "d1",
        rack: "r1",
        tokens: "5",
        listen: { host: "0.0.0.0", port: 9101 },
        advertise: { host: "::1", port: 9101 },
        seeds: ["a:1:r:d:1,2", "b:1:r:d:3", "c:1:r:d:4"],
        join: ["a:1", "b:2", "c:3"],
        hash: "md5",
        hashTag: "{}",
        distribution: "random_slicing",
        slices: ["r1:d1:5=18446744073709551615", "r:d:1=1", "r2:d1:7=3"],
      },
      secretFile: "/run/secret",
      previousSecretFile: "/run/previous",
      seedSource: {
        kind: "dns",
        name: "_dynomite.ec2-internal",
        server: { host: "127.0.0.1", port: 53 },
      },
    });
  });

  it.each(CLUSTER_FLAGS.map(({ name }) => name))(
    "also reads %s from its environment variable",
    (name) => {
      const values: Readonly<Record<string, string>> = {
        "dyn-listen": "h:1",
        "dyn-advertise": "h:1",
        "dyn-seed-provider": "florida_provider",
        "dns-server": "h:1",
        distribution: "vnode",
        peers: "a,b",
        replicas: "2",
      };
      const value = values[name] ?? "7";
      const needed = { tokens: [], peers: [], replicas: ["--peers", "a,b"] }[name as string];
      const others = needed ?? ["--tokens", "1"];
      const byFlag = cluster([...others, `--${name}`, value]);
      expect(byFlag).toBeDefined();
      expect(cluster(others, { [variableOf(name)]: value })).toEqual(byFlag);
    },
  );

  it("accepts the cluster secret as an environment variable, but not as a flag", () => {
    const environment = { RINGLET_CLUSTER_SECRET: "sixteen letters!" };
    expect(cluster(["--tokens", "1"], environment)?.options.secret).toBe("sixteen letters!");
    expect(() => cluster(["--cluster-secret", "x"])).toThrow("there is no flag --cluster-secret");
  });

  it.each<[string[], Record<string, string>, string]>([
    [
      ["--rack", "r1"],
      {},
      "--rack is for members of a cluster: give --tokens too, as in --tokens 0",
    ],
    [[], { RINGLET_DYN_SEEDS: "x" }, "RINGLET_DYN_SEEDS is for members of a cluster"],
    [[], { RINGLET_CLUSTER_SECRET: "x" }, "RINGLET_CLUSTER_SECRET is for members of a cluster"],
    [
      ["--tokens", "1", "--cluster-secret-file", "f"],
      { RINGLET_CLUSTER_SECRET: "x" },
      "--cluster-secret-file and RINGLET_CLUSTER_SECRET are both set; leave one out",
    ],
    [
      ["--tokens", "1", "--dyn-listen", "8101"],
      {},
      '--dyn-listen cannot be "8101": give host:port, as in 127.0.0.1:8102',
    ],
    [
      ["--tokens", "1", "--distribution", "ketama"],
      {},
      '--distribution cannot be "ketama": give one of vnode, random_slicing',
    ],
  ])("refuses %j %j", (args, environment, message) => {
    expect(() => cluster(args, environment)).toThrow(message);
  });
});

describe("comma-separated seeds", () => {
  it.each([
    ["", []],
    ["a:1:r:d:1", ["a:1:r:d:1"]],
    ["a:1:r:d:1,2,3", ["a:1:r:d:1,2,3"]],
    ["a:1:r:d:1,2, b:1:r:d:3 ,c:1:r:d:4,5", ["a:1:r:d:1,2", "b:1:r:d:3", "c:1:r:d:4,5"]],
    ["[::1]:1:r:d:1,[::2]:1:r:d:2,3,", ["[::1]:1:r:d:1", "[::2]:1:r:d:2,3"]],
    ["12,a:1:r:d:1", ["12", "a:1:r:d:1"]],
  ])("%j", (text, seeds) => {
    expect(splitSeeds(text)).toEqual(seeds);
  });

  it("form a valid topology after splitting", () => {
    const seeds = splitSeeds("a:1:r1:localdc:1,2,b:1:r2:localdc:3");
    const { members } = buildTopology({ tokens: "0", listen: { host: "c", port: 1 }, seeds });
    expect(members.map(({ tokenTexts }) => tokenTexts.join())).toEqual(["0", "1,2", "3"]);
  });
});

describe("ringlet dev, ring and status", () => {
  it("have their defaults", () => {
    expect(readInvocation(["dev"], {})).toEqual({
      command: "dev",
      options: {
        nodes: 3,
        port: 8102,
        statsPort: 22_222,
        logLevel: "warn",
        demo: "none",
        isStrict: true,
      },
    });
    const stats = { host: "127.0.0.1", port: 22_222 };
    expect(readInvocation(["ring"], {})).toEqual({
      command: "ring",
      options: { stats, access: { node: { host: "127.0.0.1", port: 8102 } } },
    });
    expect(readInvocation(["status"], {})).toMatchObject({
      command: "status",
      options: { stats, https: undefined },
    });
  });

  it.each([
    ["--strict", true],
    ["--strict --nodes 5", true],
    ["--strict no", false],
    ["--datacenters 2", false],
    ["--datacenters 2 --strict", true],
    ["--demo repair", false],
  ])("choose the mode for dev %s", (flags, isStrict) => {
    expect(readInvocation(["dev", ...flags.split(" ")], {}).options).toMatchObject({ isStrict });
  });

  it("read their flags", () => {
    const args = [
      "dev",
      "--nodes",
      "5",
      "--port=9000",
      "--stats-port=9100",
      "--log-level",
      "debug",
    ];
    expect(readInvocation(args, { RINGLET_PORT: "1", RINGLET_NODES: "2" })).toEqual({
      command: "dev",
      options: {
        nodes: 5,
        port: 9000,
        statsPort: 9100,
        logLevel: "debug",
        demo: "none",
        isStrict: true,
      },
    });
    const stats = { host: "::1", port: 5 };
    expect(readInvocation(["ring", "--stats", "[::1]:5"], {})).toMatchObject({
      options: { stats },
    });
    expect(readInvocation(["status"], { RINGLET_STATS: "[::1]:5" })).toMatchObject({
      options: { stats },
    });
  });

  it.each([
    [
      ["dev", "--listen", "h:1"],
      "there is no flag --listen for ringlet dev, but for ringlet serve. ringlet dev --help lists all flags",
    ],
    [
      ["ring", "--port", "1"],
      "there is no flag --port. Did you mean --node? ringlet ring --help all lists all flags",
    ],
    [["dev", "--nodes", "0"], '--nodes cannot be "0": give a whole number from 1 to 28'],
    [["dev", "--nodes", "29"], '--nodes cannot be "29": give a whole number from 1 to 28'],
    [["dev", "--demo", "x"], '--demo cannot be "x": give one of none, repair'],
    [
      ["dev", "--demo", "repair", "--nodes", "2"],
      '--nodes cannot be "2": give a whole number from 3 to 28',
    ],
    [["dev", "--port", "x"], '--port cannot be "x": give a whole number from 1 to 65535'],
    [["status", "--stats", "off"], '--stats cannot be "off": give host:port'],
  ])("refuse %j", (args, message) => {
    expect(() => readInvocation(args, {})).toThrow(message);
  });
});
