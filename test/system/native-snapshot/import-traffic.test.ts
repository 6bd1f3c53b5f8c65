// Tests that clients excuse a difference in an import only if they have changed that very key.
import { afterEach, describe, expect, it, vi } from "vitest";
import { AnySnapshot } from "../../../src/native-snapshot/any-snapshot.ts";
import { CommandRunner } from "../../../src/native-snapshot/commands/command-runner.ts";
import { FitCheck } from "../../../src/native-snapshot/fit-check.ts";
import { isMark } from "../../../src/native-snapshot/marks.ts";
import { beginningOf, streamOf } from "../../../src/native-snapshot/snapshot.ts";
import { readMarkedFrames } from "../../../src/native-snapshot/snapshot-body.ts";
import { StagedBytes } from "../../../src/native-snapshot/staged-bytes.ts";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { breadth } from "../../breadth.ts";
import { places } from "../helpers/cluster-harness.ts";
import {
  ask,
  beforeReadBack,
  exported,
  importTo,
  QUORUM,
  range,
  startNode,
  startRing,
} from "./import-rig.ts";

type Words = (string | number)[];
const words = (line: string): Words => line.split(" ");
const FAR = 9_000_000_000_000;

afterEach(() => void vi.restoreAllMocks());

/** Each target is the receiving node, and the node that the clients use. */
const TARGETS: Record<string, () => Promise<[Node, Node]>> = {
  "a standalone node": () => startNode().then((node) => [node, node]),
  "strict databases": () => startCluster({ strict: "all" }),
  "a ring": () => startCluster(QUORUM),
};

async function startCluster(options: object): Promise<[Node, Node]> {
  const ring = await startRing(places(2), () => options);
  return [ring.node(0), ring.node(1)];
}

/** The commands that create a key, and the command of a client that changes it. */
const CHANGES = [
  ["SET k v", "SET k other"],
  ["SET k v", "DEL k"],
  ["SET k v", `PEXPIREAT k ${FAR}`],
  ["SET k v", "PEXPIRE k 1"],
  [`SET k v PXAT ${FAR}`, "PERSIST k"],
  ["SET k 1", "INCR k"],
  ["SET k v", "RENAME k {k}2"],
  ["SADD k a b", "SREM k a"],
  ["SADD k a b", "DEL k"],
  ["SADD k a b", `PEXPIREAT k ${FAR}`],
  ["SADD k a b", "PEXPIRE k 1"],
  ["RPUSH k a", "LPOP k"],
  ["ZADD k 1 a", "ZINCRBY k 1 a"],
  ["HSET k a 1 b 2", `HPEXPIREAT k ${FAR} FIELDS 1 a`],
  ["XADD k 1-1 a 1;XGROUP CREATE k g 0", "XREADGROUP GROUP g c STREAMS k >"],
  ["XADD k 1-1 a 1;XGROUP CREATE k g 0;XREADGROUP GROUP g c STREAMS k >", "XACK k g 1-1"],
  ["BF.ADD k a", "BF.ADD k b"],
] as const;

const onKey = (line: string, at: number) => words(line.replace(/\bk\b/g, `k${at}`));

const CASES = Object.entries(TARGETS).flatMap(([name, start]) =>
  (["records", "commands"] as const).map((format) => ({ name, start, format })),
);

describe.each(CASES)("an import of $format into $name", ({ start, format }) => {
  async function fileOfKeys(): Promise<string> {
    const source = await startNode({ entropyFormat: format });
    for (const [at, [lines]] of CHANGES.entries())
      for (const line of lines.split(";")) await ask(source, ...onKey(line, at));
    await ask(source, "SET", "victim", "right");
    return exported(source);
  }

  it("fails for damage during other traffic, but not for changes of the keys", async () => {
    const [path, [target, other]] = [await fileOfKeys(), await start()];
    const { take } = FitCheck.prototype;
    vi.spyOn(FitCheck.prototype, "take").mockImplementation(async function (
      this: FitCheck,
      ...args
    ) {
      await ask(other, "DEL", "unrelated");
      return take.apply(this, args);
    });
    if (format === "records") loseRecord();
    else changeCommand();
    beforeReadBack(async () => {
      for (const [at, [, line]] of CHANGES.entries()) await ask(other, ...onKey(line, at));
    });
    await expect(importTo(target, path)).rejects.toThrow(/: 1 key differs: "victim" \(\w+\)\. The/);

    vi.restoreAllMocks();
    beforeReadBack(() => ask(other, "FLUSHALL"));
    expect(await importTo(target, path)).toMatch(/not verified/);
  });
});

describe.each(breadth(CASES.slice(0, 2), CASES))(
  "an import of $format into $name",
  ({ start, format }) => {
    it("accepts that a blocked client consumes a key at once", async () => {
      const [source, [target, other]] = [await startNode({ entropyFormat: format }), await start()];
      await ask(source, "RPUSH", "queue", "job");
      const popped = ask(other, "BLPOP", "queue", 0);
      await expect.poll(() => other.served.dispatcher.clients.blocked).toBe(1);
      beforeReadBack(() => popped);
      expect(await importTo(target, await exported(source))).toContain("keys were superseded");
    });
  },
);

it("finds a wrong command if the traffic begins during the stream", async () => {
  const [source, target] = [await startNode({ entropyFormat: "commands" }), await startNode()];
  await ask(source, "MSET", ...range(300).flatMap((i) => [i, "v".repeat(4000)]));
  await ask(source, "EVAL", "redis.call('select', 1) redis.call('set', 'victim', 1)", 0);
  const path = await exported(source);
  changeCommand();
  const { settled } = CommandRunner.prototype;
  vi.spyOn(CommandRunner.prototype, "settled").mockImplementation(async function (
    this: CommandRunner,
  ) {
    await ask(target, "SET", "unrelated", 1);
    return settled.call(this);
  });
  await expect(importTo(target, path)).rejects.toThrow('1 key differs: "victim" in database 1');
});

it("fails for a stream that is damaged on its way, even if the key merges", async () => {
  const [[source], [target]] = [await startCluster(QUORUM), await startCluster(QUORUM)];
  await ask(source, "SADD", "set", "right");
  await ask(target, "SADD", "set", "own");
  const path = await exported(source);
  const { add } = StagedBytes.prototype;
  vi.spyOn(StagedBytes.prototype, "add").mockImplementation(function (this: StagedBytes, bytes) {
    const text = Buffer.from(bytes).toString("latin1");
    add.call(this, Buffer.from(text.replace("right", "wrong"), "latin1"));
  });
  await expect(importTo(target, path)).rejects.toThrow(/"set" \(different\). The file is intact/);
});

/** Makes the receiver skip the record of the key "victim". */
function loseRecord(): void {
  const { take } = AnySnapshot.prototype;
  vi.spyOn(AnySnapshot.prototype, "take").mockImplementation(async function (
    this: AnySnapshot,
    stream,
    from,
  ) {
    const pieces = [await beginningOf(stream)];
    for await (const frames of readMarkedFrames(stream))
      pieces.push(...frames.filter((one) => isMark(one) || !Buffer.from(one).includes("victim")));
    return take.call(this, streamOf(pieces), from);
  });
}

/** Makes the receiver change the value of the key "victim" in a single command. */
function changeCommand(): void {
  const { send } = CommandRunner.prototype;
  vi.spyOn(CommandRunner.prototype, "send").mockImplementation(function (
    this: CommandRunner,
    command,
    ...rest
  ) {
    const isVictim =
      command.length === 3 && Buffer.from(command[1] as Uint8Array).includes("victim");
    send.call(this, isVictim ? command.with(2, Buffer.from("wrong")) : command, ...rest);
  });
}
