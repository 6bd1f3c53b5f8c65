// Runs nodes on Deno and Bun from the installed package, in a ring with a Node.js member and in the
// examples.
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFailed, onTestFinished } from "vitest";
import { breadth } from "../breadth.ts";
import { RawClient } from "../system/differential/raw-client.ts";
import {
  type Cluster,
  type ClusterMember,
  freePorts,
  places,
  startCluster,
} from "../system/helpers/cluster-harness.ts";
import { senderTo } from "../system/helpers/full-node.ts";
import { type RunOptions, startNode, startRinglet } from "../system/helpers/harness.ts";
import { until } from "../system/helpers/until.ts";
import { type InstalledPackage, installPackage } from "./package/installed.ts";
import { DATA_RIGHTS, inBun, inDeno, NODE_RIGHTS } from "./package/runtimes.ts";
import { startTwoMembers } from "./package/two-members.ts";

let installed: InstalledPackage;
let ringlet: string;
beforeAll(() => {
  installed = installPackage({ readOnly: true });
  ringlet = join(installed.folder, "node_modules/ringlet");
});
afterAll(() => installed?.remove());

it.for(breadth(["tcp"], ["tcp", "websocket"]))(
  "members on Node.js, Deno and Bun accept writes over %s links, and keep their data after SIGKILL",
  async (transport, context) => {
    const runtimes = [{}, inDeno(context, installed.folder, DATA_RIGHTS), inBun(context)];
    const cluster = await startCluster({
      places: places(3),
      flags: [
        ...["--peer-transport", transport],
        ...["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"],
      ],
      flagsOf: (index) => ["--data", join(installed.folder, "data", transport, String(index))],
      runOf: (index) => ({ ...runtimes[index], main: join(ringlet, "dist/cli/main.js") }),
      secretOf: () => "a secret that all members of this ring have",
    });
    await cluster.ready();
    await writeThroughEach(cluster, "first");
    // By default, each runtime is killed with one of the transports.
    const killed = breadth(transport === "tcp" ? [0, 2] : [1], [0, 1, 2]);
    for (const member of killed.map((index) => cluster.members[index]!)) {
      await member.kill();
      const other = cluster.members.find((one) => one !== member)!;
      expect(await other.send(["SET", `without ${member.port}`, "1"])).toEqual(["+OK\r\n"]);
      await member.start();
      await cluster.ready();
    }
    await writeThroughEach(cluster, "last");
    await cluster.equal();
    for (const member of cluster.members) {
      expect(await member.sendAtOne(["DBSIZE"], ["HLEN", "first"])).toEqual([
        `:${2 + killed.length}\r\n`,
        ":3\r\n",
      ]);
    }
  },
);

it("a standalone node on Deno persists its data without the permission for native code", async (context) => {
  const deno = inDeno(context, installed.folder, DATA_RIGHTS);
  const flags = ["--data", join(installed.folder, "data", "standalone")];
  for (const starts of ["1", "2"]) {
    const node = await startNode({ ...deno, flags, main: join(ringlet, "dist/cli/main.js") });
    expect(await (await senderTo(node))([["INCR", "starts"]])).toEqual([starts]);
    await node.stop("SIGKILL");
  }
});

/** A field of a hash through each member, which all others read. */
async function writeThroughEach({ members }: Cluster, key: string): Promise<void> {
  const fieldOf = ({ port }: ClusterMember) => String(port);
  for (const member of members) {
    const set = ["HSET", key, fieldOf(member), "x".repeat(100_000)];
    expect(await member.send(set)).toEqual([":1\r\n"]);
  }
  for (const member of members) {
    const lengths = members.map((other): readonly string[] => ["HSTRLEN", key, fieldOf(other)]);
    expect(await member.send(...lengths)).toEqual(members.map(() => ":100000\r\n"));
  }
}

it("examples/deno-member.mjs counts visits together with members on Node.js", async (context) => {
  const { third, seeds, ask } = await startTwoMembers();
  const [visitors] = (await freePorts(1)) as [number];
  startExample(
    "deno-member",
    [String(third.port), "rack3", seeds, String(visitors)],
    inDeno(context, installed.folder, NODE_RIGHTS),
  );
  const page = `http://127.0.0.1:${visitors}/`;
  expect(await textOf(page)).toBe("You are visitor 1 of the whole ring.\n");
  expect(await ask(0, ["INCR", "visits"])).toBe(2);
  expect(await textOf(page)).toBe("You are visitor 3 of the whole ring.\n");
});

it("examples/bun-cache.mjs answers from its cache, which Redis clients can read", async (context) => {
  const [visitors, redis] = (await freePorts(2)) as [number, number];
  startExample("bun-cache", [String(visitors), String(redis)], inBun(context));
  const page = `http://127.0.0.1:${visitors}/news`;
  const first = await textOf(page);
  expect(first).toMatch(/^This is \/news, as it was at /);
  const again = await fetch(page);
  expect(again.headers.get("x-cache")).toBe("hit");
  expect(await again.text()).toBe(first);
  const client = await RawClient.connect({ host: "127.0.0.1", port: redis });
  expect(await client.send([["GET", "/news"]])).toEqual([`$${first.length}\r\n${first}\r\n`]);
  client.close();
});

function startExample(name: string, args: readonly string[], options: RunOptions): void {
  const example = startRinglet(args, { ...options, main: join(ringlet, `examples/${name}.mjs`) });
  onTestFinished(() => void example.process.kill("SIGKILL"));
  onTestFailed(() => console.error(example.stderr));
}

/** Waits until a URL is served, and returns the response body. */
async function textOf(url: string): Promise<string> {
  let text: string | undefined;
  await until(async () => {
    text = await fetch(url).then(
      (response) => response.text(),
      () => undefined,
    );
    return text !== undefined;
  });
  return text!;
}
