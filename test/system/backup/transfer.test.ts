/** `ringlet snapshot` over a client connection: its defaults, its progress, and leader elections. */
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { Progress } from "../../../src/backup/progress.ts";
import { readInvocation } from "../../../src/cli/arguments/options.ts";
import { ProgressLines } from "../../../src/cli/snapshot/progress.ts";
import { snapshot } from "../../../src/cli/snapshot/snapshot.ts";
import { places, startCluster } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { contentsOf } from "../migration/contents.ts";
import {
  connect,
  exportFrom,
  HOST,
  runLines,
  runSnapshot,
  startStandalone,
} from "../migration/servers.ts";

/** Runs `ringlet snapshot` in this process. Returns its summary, and what a terminal receives. */
async function onTerminal(args: string[], onWrite = (_text: string) => {}) {
  const invocation = readInvocation(["snapshot", ...args], {});
  if (invocation.command !== "snapshot") throw new Error("not a snapshot command");
  vi.stubEnv("TERM", "xterm");
  onTestFinished(() => void vi.unstubAllEnvs());
  let shown = "";
  const write = (text: string) => {
    shown += text;
    onWrite(text);
  };
  return { summary: await snapshot(invocation.options, { isTTY: true, write }), shown };
}

/** Exports lists that take several batches, among them one that is longer than a batch. */
async function listsFile() {
  const source = await startStandalone();
  await runLines(source, "SET first 1", "SELECT 3");
  const itemsOf = (count: number) => Array.from({ length: count }, (_, n) => `${n}`.padEnd(1000));
  for (let key = 0; key < 40; key++) await source.client.rpush(`list${key}`, ...itemsOf(50));
  await source.client.rpush("long", ...itemsOf(2500));
  const path = join(temporaryFolder(), "lists.rdb");
  await exportFrom(source, path);
  return { path, contents: await contentsOf(source) };
}

/**
 * Starts a proxy that calls `interrupt` before it forwards the request bytes at each offset. If
 * that resolves to true, the proxy cuts the connection after those bytes.
 */
async function startProxy(port: number, offsets: number[], interrupt: () => Promise<boolean>) {
  let forwarded = 0;
  const server = createServer(async (client) => {
    const upstream = createConnection(port, HOST);
    client.on("error", () => {});
    upstream.on("error", () => {}).on("close", () => client.destroy());
    upstream.pipe(client);
    try {
      for await (const bytes of client) {
        forwarded += bytes.length;
        const isDue = forwarded > (offsets[0] ?? Number.POSITIVE_INFINITY);
        if (isDue) offsets.shift();
        const cuts = isDue && (await interrupt());
        upstream.write(bytes);
        if (cuts) break;
      }
    } catch {
      // The node has closed the connection.
    }
    upstream.destroy();
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, HOST), "listening");
  return `${HOST}:${(server.address() as AddressInfo).port}`;
}

describe("without key files", () => {
  it("export writes an RDB file, and import finds it", async () => {
    const password = "p@ss word";
    const [source, target] = [await startStandalone({ password }), await startStandalone()];
    await runLines(source, "SET a 1");
    const cwd = temporaryFolder();
    const url = `redis://:${encodeURIComponent(password)}@${HOST}:${source.port}`;
    const exported = await runRinglet(["snapshot", "export", "--node", url], { cwd });
    expect(exported.stdout).toMatch(`exported 1 key from ${HOST}:${source.port} to ringlet.rdb`);
    expect(readdirSync(cwd)).toEqual(["ringlet.rdb"]);
    await runRinglet(["snapshot", "import", "--node", `${HOST}:${target.port}`], { cwd });
    expect(await target.client.get("a")).toBe("1");

    const named = join(cwd, "monday.snapshot");
    expect(await runSnapshot("export", named, "--node", url)).toMatch(
      /it is an RDB file; verified 1 key$/,
    );
    expect(readFileSync(named, "latin1")).toMatch(/^REDIS/);
    expect(() => runSnapshot("export", named, "--node", `${url}/2`)).toThrow(/all databases/);
  });
});

describe("progress", () => {
  it("is a live line on a terminal, which is erased at the end", async () => {
    const node = await startStandalone();
    await runLines(node, "SET a 1", "SET b 2");
    const args = [join(temporaryFolder(), "a.rdb"), "--node", `${HOST}:${node.port}`];
    const erase = "\r\x1b[K";
    expect((await onTerminal(["export", ...args])).shown).toBe(
      `${erase}exporting: 2 of 2 keys (100%)${erase}`,
    );
    const { shown } = await onTerminal(["import", ...args]);
    expect(shown).toContain(`${erase}checking the file: `);
    expect([shown.includes("\n"), shown.endsWith(erase)]).toEqual([false, true]);
  });

  it("is an occasional line otherwise", () => {
    const lines: string[] = [];
    const progress = new Progress(new ProgressLines({ write: (text) => lines.push(text) }));
    const now = vi.spyOn(performance, "now");
    for (let step = 0; step < 20; step++) {
      now.mockReturnValue(step * 500);
      progress.count("importing", step, 20, "keys");
    }
    now.mockRestore();
    expect(lines).toEqual(["importing: 2 of 20 keys (10%)\n", "importing: 12 of 20 keys (60%)\n"]);
  });
});

describe("an import into strict databases", () => {
  it("continues after lost connections and the loss of the leader, and repeats nothing", async () => {
    const { path, contents } = await listsFile();
    const cluster = await startCluster({ places: places(3), flags: ["--strict", "all"] });
    await cluster.ready();
    const findLeader = async () => {
      const [reply] = await cluster.members[0]!.send(["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "m"]);
      return cluster.members.find(({ port }) => reply!.includes(`\r\n${port}\r\n`))!;
    };
    const importThrough = async (proxy: Promise<string>, onWrite?: (text: string) => void) =>
      (await onTerminal(["import", path, "--node", await proxy], onWrite)).shown;

    await connect(cluster.members[0]!.port).client.set("first", "replaced");
    const oldLeader = await findLeader();
    const follower = cluster.members.find((member) => member !== oldLeader)!;
    const reader = connect(follower.port);
    /** Returns the data, and removes it. */
    const takeContents = async () => {
      const found = await contentsOf(reader);
      await reader.client.flushall();
      return found;
    };

    const cuts = [500_000, 2_300_000, 4_700_000];
    expect(await importThrough(startProxy(follower.port, cuts, async () => true))).toContain(
      "was lost",
    );
    expect(await takeContents()).toEqual(contents);

    // The majority returns only after the import has seen an error. The commands that were in
    // flight then have an unknown outcome, and may still be applied.
    const others = cluster.members.filter((member) => member !== follower);
    const pause = async () => {
      for (const member of others) member.pause();
      return false;
    };
    const resume = (text: string) => {
      if (text.startsWith("waiting")) for (const member of others) member.goOn();
    };
    const shown = await importThrough(startProxy(follower.port, [1_500_000], pause), resume);
    expect(shown).toContain("CLUSTERDOWN");
    expect(await takeContents()).toEqual(contents);

    await cluster.ready();
    const leader = await findLeader();
    const kill = () => leader.kill().then(() => true);
    expect(await importThrough(startProxy(leader.port, [2_500_000], kill))).toContain(
      "continuing through",
    );
    const survivor = cluster.members.find(({ runs }) => runs)!;
    expect(await contentsOf(connect(survivor.port))).toEqual(contents);
  });
});
