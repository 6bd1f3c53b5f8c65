/** Tests that the export of a native or command snapshot either is complete or says that it is not. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { fromLatin1, latin1 } from "../../../src/base/latin1.ts";
import { decodeWrite, encodeWrite } from "../../../src/link/frame.ts";
import { CommandUnits } from "../../../src/native-snapshot/commands/command-units.ts";
import { LargeValue } from "../../../src/native-snapshot/large-value.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { EmbeddedStore } from "../../../src/store/embedded-store.ts";
import { applyFrame } from "../../../src/store/replication/apply.ts";
import { FrozenParts } from "../../../src/store/replication/frozen-parts.ts";
import { splitFrames } from "../../../src/store/replication/state-frames.ts";
import { TablePages } from "../../../src/store/replication/table-pages.ts";
import { InProcessRing } from "../cluster/in-process-ring.ts";
import { places } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { contentsOf } from "../migration/contents.ts";
import {
  connect,
  exportFrom,
  HOST,
  runLines,
  runSnapshot,
  startServer,
} from "../migration/servers.ts";

const CHANNEL = { entropyListen: `${HOST}:0`, entropyAllowPlain: true };
const PLAIN = ["--entropy-allow-plain", "yes"];
const QUORUM = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const;

const clientOf = (node: Node) => connect(node.address.port);
const exportTo = (path: string, node: Node, ...flags: string[]) =>
  runSnapshot("export", path, "--node", `${HOST}:${node.address.port}`, ...PLAIN, ...flags);
const importTo = ({ entropyAddress }: Node, path: string) =>
  runSnapshot("import", path, "--to", `${HOST}:${entropyAddress!.port}`, ...PLAIN);

async function startNode(options: CreateNodeOptions = {}): Promise<Node> {
  const node = await createNode(orInMemory({ listen: `${HOST}:0`, ...CHANNEL, ...options }));
  onTestFinished(() => node.close());
  await node.ready();
  return node;
}

async function startRing(options: CreateNodeOptions): Promise<InProcessRing> {
  const ring = await InProcessRing.start(places(3), () => ({ ...CHANNEL, ...options }));
  onTestFinished(() => ring.close());
  return ring;
}

/** Returns the path of a file that a failed export must not touch. */
function earlierBackup(): string {
  const path = join(temporaryFolder(), "backup.snapshot");
  writeFileSync(path, "last night");
  return path;
}

function expectUntouched(path: string): void {
  expect(readFileSync(path, "latin1")).toBe("last night");
  expect(existsSync(`${path}.part`)).toBe(false);
}

afterEach(() => vi.restoreAllMocks());

it("says that the file lacks the node's functions", async () => {
  const node = await startNode();
  const path = earlierBackup();
  expect(await exportTo(path, node)).not.toContain("functions");
  const library = "#!lua name=lib\nredis.register_function('f', function() end)";
  await node.execute(["FUNCTION", "LOAD", library]);
  expect(await exportTo(path, node)).toContain("does not include functions");
});

describe.each(["records", "commands"] as const)("a sender of %s", (entropyFormat) => {
  async function filledNode(): Promise<Node> {
    const node = await startNode({ entropyFormat });
    const items = Array.from({ length: 1500 }, (_, i) => `${i}`.padEnd(400, "-"));
    await runLines(
      clientOf(node),
      ...["SET text value PX 1000000", "SADD small a b c", `RPUSH long ${items.join(" ")}`],
    );
    return node;
  }

  async function expectRefused(message: string): Promise<void> {
    const path = earlierBackup();
    await expect(exportTo(path, await filledNode())).rejects.toThrow(message);
    expectUntouched(path);
  }

  /** Replaces the frame of a small key. */
  function damage(key: string, change: (frame: Uint8Array) => Uint8Array[]): void {
    const { readStep } = TablePages.prototype;
    vi.spyOn(TablePages.prototype, "readStep").mockImplementation(function (
      this: TablePages,
      ...args
    ) {
      const page = readStep.apply(this, args);
      const parts = page.parts
        .flatMap(splitFrames)
        .flatMap((frame) => (latin1(decodeWrite(frame).key) === key ? change(frame) : [frame]));
      return { ...page, parts };
    });
  }

  it("is verified", async () => {
    expect(await exportTo(earlierBackup(), await filledNode())).toMatch(/; verified 3 keys$/);
  });

  it("that drops a key is caught", async () => {
    damage("text", () => []);
    await expectRefused('1 key differs: "text" (missing)');
  });

  it("that drops an expiry is caught", async () => {
    damage("text", (frame) => [frame.fill(0, 18, 24)]);
    await expectRefused('1 key differs: "text" (different)');
  });

  it("that drops an element is caught", async () => {
    damage("small", (frame) => {
      new DataView(frame.buffer, frame.byteOffset).setUint32(0, frame.length - 10, true);
      return [frame.subarray(0, -10)];
    });
    await expectRefused('1 key differs: "small" (different)');
  });

  it("that drops a part before it counts the parts is caught", async () => {
    const { parts } = FrozenParts.prototype;
    vi.spyOn(FrozenParts.prototype, "parts").mockImplementation(function* (this: FrozenParts) {
      yield* [...parts.call(this)].toSpliced(1, 1);
    });
    await expectRefused('1 key differs: "long" (different)');
  });

  it("that drops a part after it has counted them is caught", async () => {
    const { frames } = LargeValue.prototype;
    const { commands } = CommandUnits.prototype;
    let seen = 0;
    if (entropyFormat === "records") {
      vi.spyOn(LargeValue.prototype, "frames").mockImplementation(async function* (
        this: LargeValue,
      ) {
        for await (const frame of frames.call(this)) if (seen++ !== 1) yield frame;
      });
    } else {
      vi.spyOn(CommandUnits.prototype, "commands").mockImplementation(function (
        this: CommandUnits,
        database,
        all,
      ) {
        const isDropped = latin1(all[0]![1]!) === "long" && seen++ === 1;
        return commands.call(this, database, isDropped ? [] : all);
      });
    }
    await expectRefused('the key "long" of database 0 is incomplete: it has');
  });
});

describe("a member that lacks acknowledged writes", () => {
  it("gets them from a read quorum first", async () => {
    const ticks = vi.spyOn(EmbeddedStore.prototype, "tick");
    const ring = await startRing({ ...QUORUM, repairIntervalMs: 0 });
    await until(() => new Set(ticks.mock.contexts).size === 3);
    // Two members get a write of which the third hears nothing.
    const stamp = BigInt(Date.now()) << 16n;
    const [key, value] = [fromLatin1("a"), fromLatin1("1")];
    for (const store of [...new Set(ticks.mock.contexts as EmbeddedStore[])].slice(1))
      applyFrame(
        store,
        encodeWrite({ database: 0, flags: 0, stamp, node: 0, expiry: 0n, key, value }),
      );
    const digests = await Promise.all(
      ring.indexes.map(async (index) => (await ring.send(index, ["RINGLET", "DIGEST"]))[0]),
    );
    const behind = digests.findIndex((one) => digests.indexOf(one) === digests.lastIndexOf(one));
    expect(await exportTo(earlierBackup(), ring.node(behind))).toContain("verified 1 key");
  });

  it.each([
    ["a ring", QUORUM],
    ["strict databases", { strict: "all" }],
  ])("in %s without a quorum exports only with --salvage", async (_, options) => {
    const ring = await startRing({ ...options, requestTimeoutMs: 300 });
    await until(
      async () => (await ring.send(2, ["SET", "a", 1], ["GET", "a"]))[1] === "$1\r\n1\r\n",
    );
    await Promise.all([ring.stopMember(0), ring.stopMember(1)]);
    await until(async () => (await ring.send(2, ["GET", "a"]))[0]!.startsWith("-"));
    const path = earlierBackup();
    await expect(exportTo(path, ring.node(2))).rejects.toThrow(
      /^ENTROPY_INCOMPLETE: [a-z].*cannot catch up.*--salvage/,
    );
    // For strict databases, an RDB export first waits a minute for an election.
    if (options === QUORUM) {
      const rdb = exportFrom(clientOf(ring.node(2)), `${path}.rdb`);
      await expect(rdb).rejects.toThrow("ringlet snapshot export --salvage");
    }
    expectUntouched(path);

    expect(await exportTo(path, ring.node(2), "--salvage")).toContain("; INCOMPLETE: ");
    const target = await startNode();
    expect(await importTo(target, path)).toContain("INCOMPLETE");
    expect(await clientOf(target).client.get("a")).toBe("1");
  });

  it("cannot be salvaged into an RDB file", () => {
    expect(() => runSnapshot("export", "dump.rdb", "--salvage")).toThrow(
      "--salvage is for the export of a native snapshot",
    );
  });
});

describe("commands", () => {
  const numbers = Array.from({ length: 8 }, (_, i) => i + 1);
  const STREAMS = ["trimmed", "deleted", "emptied"].flatMap((key) => [
    ...numbers.map((i) => `XADD ${key} ${i}-0 f ${i}`),
    `XGROUP CREATE ${key} g 0`,
    `XREADGROUP GROUP g c STREAMS ${key} >`,
  ]);
  const REMOVALS = ["XTRIM trimmed MAXLEN 3", "XDEL deleted 1-0 4-0 8-0", "XTRIM emptied MAXLEN 0"];

  it.for(["redis-server", "redis-8.8"] as const)(
    "keep pending entries without messages, and exact expiries, into and out of %s",
    async (name, context) => {
      const source = await startNode();
      await runLines(
        clientOf(source),
        ...STREAMS,
        ...REMOVALS,
        "SET s v PX 1000000",
        "HSET h a 1 b 2",
      );
      if (name === "redis-8.8") await runLines(clientOf(source), "HPEXPIRE h 1000000 FIELDS 1 a");
      const contents = await contentsOf(clientOf(source));
      const server = await startServer(context, name, temporaryFolder());
      const proxy = await startNode({ backend: { address: `${HOST}:${server.port}` } });
      const path = earlierBackup();
      await exportTo(path, source);
      await importTo(proxy, path);
      expect(await contentsOf(server)).toEqual(contents);

      expect(await exportTo(path, proxy)).toContain("; not verified");
      const ring = await startRing({});
      for (const target of [await startNode(), ring.node(0)]) {
        await importTo(target, path);
        expect(await contentsOf(clientOf(target))).toEqual(contents);
      }
    },
  );
});
