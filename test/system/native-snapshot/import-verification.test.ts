// Tests that an import reads its keys back, and reports a damaged sender or receiver.
import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import { describe, expect, it, vi } from "vitest";
import { decodeWrite, encodeWrite, FRAME, frameHead } from "../../../src/link/frame.ts";
import { annotationOf } from "../../../src/native-snapshot/commands/annotations.ts";
import {
  type Command,
  readMarkedCommands,
} from "../../../src/native-snapshot/commands/read-commands.ts";
import { encodeMark } from "../../../src/native-snapshot/marks.ts";
import { beginningOf } from "../../../src/native-snapshot/snapshot.ts";
import {
  BODY_HEAD,
  readFrames,
  readMarkedFrames,
} from "../../../src/native-snapshot/snapshot-body.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { breadth } from "../../breadth.ts";
import { places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { connect } from "../migration/servers.ts";
import {
  ask,
  beforeReadBack,
  exported,
  fileOf,
  importTo,
  QUORUM,
  range,
  readFile,
  startNode,
  startRing,
} from "./import-rig.ts";

const text = (bytes: Uint8Array) => Buffer.from(bytes).toString();
const FAR = 9_000_000_000_000;
/** A list of about 1.2 MB, which travels in parts. */
const LONG = range(1200).map((i) => `${i}`.padEnd(1000, "."));

async function fill(node: Node): Promise<Node> {
  await ask(node, "SET", "string", "right", "PXAT", FAR);
  await ask(node, "SET", "other", "value");
  await ask(node, "SADD", "set", "a", "b", "c");
  await ask(node, "RPUSH", "long", ...LONG);
  return node;
}

const TARGETS = {
  standalone: () => startNode(),
  strict: () => startNode({ strict: "all" }),
  ring: async () => (await startRing(places(2))).node(0),
};

const isOf = (key: string) => (frame: Uint8Array) =>
  frameHead(frame).type === FRAME.write && text(decodeWrite(frame).key) === key;

/** Returns a copy of a native snapshot with other frames. */
async function withFrames(path: string, change: (frames: Uint8Array[]) => Uint8Array[]) {
  const streams = await readFile(path, async (stream) => {
    const frames: Uint8Array[] = [];
    for await (const some of readMarkedFrames(stream)) frames.push(...some);
    return [await beginningOf(stream), ...change(frames)];
  });
  return fileOf(...streams);
}

/** Returns a copy of a command snapshot with other commands. */
async function withCommands(path: string, change: (words: string[]) => string[] | undefined) {
  const codec = loadCodec();
  const encoded = (command: Command) => {
    const words = change(command.map(text));
    return words === undefined ? [] : [codec.writeRequest(words)];
  };
  const streams = await readFile(path, async (stream) => {
    const pieces: Uint8Array[] = [];
    for await (const items of readMarkedCommands(codec, stream))
      pieces.push(
        ...items.flatMap((item) => ("type" in item ? annotationOf(item) : encoded(item))),
      );
    return pieces;
  });
  return fileOf(...streams);
}

/** Changes the last frame of a key, and keeps its header. */
const changing =
  (key: string, change: (write: ReturnType<typeof decodeWrite>) => object) =>
  (frames: Uint8Array[]) => {
    const at = frames.findLastIndex(isOf(key));
    const write = decodeWrite(frames[at]!);
    const frame = encodeWrite({ ...write, ...change(write) });
    frame.set(frames[at]!.subarray(6, 8), 6);
    return frames.with(at, frame);
  };

const withoutKey = (frames: Uint8Array[]) => frames.filter((frame) => !isOf("other")(frame));
const withWrongValue = changing("string", () => ({ value: Buffer.from("wrong") }));

const MODES = Object.entries(TARGETS);

describe.each(MODES)("an import into %s", (_, start) => {
  it("names a dropped key, a dropped element, a changed value and a changed expiry", async () => {
    const [path, target] = [await exported(await fill(await startNode())), await start()];
    const withoutElement = changing("set", ({ value }) => ({ value: value.subarray(0, -10) }));
    const damaged = await withFrames(path, (all) =>
      withoutElement(withWrongValue(withoutKey(all))),
    );
    // The second import finds records with the same stamps.
    for (const _ of range(2)) {
      const error = String(await importTo(target, damaged).catch((error) => error));
      expect(error).toMatch(/VERIFICATION_FAILED: the file is damaged.*3 keys differ/);
      for (const key of ["other", "set", "string"]) expect(error).toContain(`"${key}"`);
    }
    const persistent = await withFrames(
      path,
      changing("string", () => ({ expiry: 0n })),
    );
    await expect(importTo(await start(), persistent)).rejects.toThrow(/1 key differs: "string"/);
  });

  it("excuses newer writes and expired keys, but not damage to the same keys", async () => {
    const source = await fill(await startNode());
    await ask(source, "SET", "brief", 1, "PX", 60_000);
    const [path, target] = [await exported(source), await start()];
    await setTimeout(2);
    await ask(target, "SET", "string", "newer");
    expect(await importTo(target, path)).toMatch(
      /; verified 4 keys, 1 not verified \(1 superseded/,
    );
    await ask(target, "PEXPIREAT", "other", FAR);
    expect(await importTo(target, path)).toContain("; verified 3 keys, 2 not verified");
    const damaged = await withFrames(path, withWrongValue);
    await expect(importTo(target, damaged)).rejects.toThrow(/file is damaged.*"string"/);
    expect(await ask(target, "GET", "string")).toBe("newer");
  });
});

// These checks use the same code in every mode.
describe.each(breadth(MODES.slice(0, 1), MODES))("an import into %s", (_, start) => {
  it("refuses a missing, repeated or foreign part before it writes", async () => {
    const [path, target] = [await exported(await fill(await startNode())), await start()];
    const second = (frames: Uint8Array[]) => frames.findIndex(isOf("long")) + 1;
    const damages = [
      (frames: Uint8Array[]) => frames.toSpliced(second(frames), 1),
      (frames: Uint8Array[]) => frames.toSpliced(second(frames), 0, frames[second(frames)]!),
      (frames: Uint8Array[]) => frames.with(second(frames), frames.find(isOf("other"))!),
      (frames: Uint8Array[]) => frames.with(second(frames), frames[second(frames) + 1]!),
    ];
    for (const damage of damages) {
      const importing = importTo(target, await withFrames(path, damage));
      await expect(importing).rejects.toThrow(/"long" of database 0 is incomplete/);
    }
    expect(await ask(target, "DBSIZE")).toBe(0);
    expect(await importTo(target, path)).toMatch(/^imported .* were new; verified 4 keys$/);
    expect(await ask(target, "LRANGE", "long", 0, -1)).toEqual(LONG);
  });

  it("names the damaged keys of a command snapshot", async () => {
    const source = await fill(await startNode({ entropyFormat: "commands" }));
    const [path, target] = [await exported(source), await start()];
    expect(await importTo(target, path)).toMatch(/were new; verified 4 keys$/);
    const damaged = await withCommands(path, (words) =>
      words[1] === "other" ? undefined : words.filter((word) => word !== "b"),
    );
    await expect(importTo(await start(), damaged)).rejects.toThrow(/2 keys differ/);
  });
});

it.each(["records", "commands"] as const)(
  "reports %s that the receiver loses, unless a client may have deleted them",
  async (entropyFormat) => {
    const path = await exported(await fill(await startNode({ entropyFormat })));
    const target = await startNode();
    const { store, runtime } = target.served.node;
    const after = runtime.after.bind(runtime);
    vi.spyOn(runtime, "after").mockImplementation((ms, task) => {
      store.databases[0]!.remove(store.place(Buffer.from("other")));
      return after(ms, task);
    });
    await expect(importTo(target, path)).rejects.toThrow(
      /stored data does not match the snapshot: 1 key differs: "other" \(missing\).*file is intact/,
    );
    let isImporting = true;
    const client = (async () => {
      while (isImporting) await ask(target, "DEL", "other").then(() => setTimeout(0));
    })();
    const line = await importTo(target, path).finally(() => (isImporting = false));
    await client;
    expect(line).toContain("; verified 3 keys, 1 not verified (1 superseded");
  },
);

it("counts the keys of a ring that merge or have expired", async () => {
  const [source, target] = [await startRing(places(2)), await startRing(places(2), () => QUORUM)];
  await ask(target.node(0), "SADD", "set", "own");
  await fill(source.node(0));
  await ask(source.node(0), "SET", "brief", 1, "PX", 1500);
  const path = await exported(source.node(0));
  await until(async () => (await ask(source.node(0), "EXISTS", "brief")) === 0);
  for (const _ of range(2)) {
    expect(await importTo(target.node(0), path)).toMatch(/; verified 3 keys, .*1 merged/);
  }
  expect(await ask(target.node(1), "SCARD", "set")).toBe(4);
});

it("verifies a file without digests only against itself, and a salvaged file incomplete", async () => {
  const source = await startNode();
  await ask(source, "SET", "k", "v");
  const [path, target] = [await exported(source), await startNode()];
  const [frames] = await readFile(path, async (stream) => (await readFrames(stream).next()).value);
  expect(await importTo(target, await fileOf([BODY_HEAD, ...frames]))).toMatch(
    /: 1 were new; verified 1 key against the file; the file has no digests, so this does not show/,
  );
  const mark = encodeMark({ type: "incomplete", reason: "no\nquorum" });
  expect(await importTo(target, await withFrames(path, (all) => [mark, ...all]))).toMatch(
    /; the file is INCOMPLETE: no\?quorum$/,
  );
});

it.each(["records", "commands"] as const)(
  "says what has happened to %s if the receiver stops before it reads them back",
  async (entropyFormat) => {
    const [source, target] = [await startNode({ entropyFormat }), await startNode()];
    await ask(source, "SET", "k", "v");
    const path = await exported(source);
    const { client } = connect(target.address.port);
    await client.ping();
    beforeReadBack(() => {
      // close() resolves only after the import, but it closes all connections first.
      void target.close();
      return once(client, "close");
    });
    await expect(importTo(target, path)).rejects.toThrow(
      /ENTROPY_NOT_APPLIED: the node was stopped.*may not have stored it. Send the snapshot again/,
    );
  },
);
