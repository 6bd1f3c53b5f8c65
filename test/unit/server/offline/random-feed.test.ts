/** Compares copies with their source after every commit of a prefix feed, under random writes. */
import { describe, expect, it } from "vitest";
import type { Dispatcher } from "../../../../src/server/dispatcher.ts";
import { breadth } from "../../../breadth.ts";
import { RawClient, startCluster } from "../../doors/watch/watched-cluster.ts";
import { TestNode } from "../node-under-test.ts";
import { below, KEYS, randomWrite } from "./random-writes.ts";
import { TestReceiver } from "./test-receiver.ts";

interface Source {
  /** The nodes that serve feeds. Each has a connection. */
  readonly nodes: readonly Dispatcher[];
  /** Runs commands, and lets at least `ms` pass. */
  run(commands: string[][], ms: number): Promise<void>;
}

const LAST = ["ECHO", "the last reply"];

async function standalone(): Promise<Source> {
  const node = new TestNode();
  const client = node.connect();
  return {
    nodes: [node.served.dispatcher],
    async run(commands, ms) {
      client.send(...commands, LAST);
      // The first script loads the interpreter in real time.
      while (!client.take().includes(LAST[1]!)) {
        await new Promise(setImmediate);
        await node.runtime.advance(0);
      }
      await node.runtime.advance(ms);
    },
  };
}

async function strict(): Promise<Source> {
  const ring = await startCluster("strict");
  const [client] = await Promise.all(ring.nodes.map((node) => RawClient.connect(ring, node)));
  return {
    nodes: ring.nodes.map(({ served }) => served!.dispatcher),
    async run(commands, ms) {
      client!.text = "";
      client!.send(...commands, LAST);
      await ring.until(() => client!.text.includes(LAST[1]!));
      await ring.world.advance(ms);
    },
  };
}

describe.each([
  ["a standalone node", standalone, breadth(500, 10_000)],
  ["a strict cluster", strict, breadth(300, 3000)],
])("a copy of the keys of %s", (_, start, rounds) => {
  it("equals its source after every commit", { timeout: 600_000 }, async () => {
    const source = await start();
    await source.run([], 0);
    const differences: string[] = [];
    const paces = [0, 100];
    const receivers = paces.map((paceMs) =>
      Object.assign(new TestReceiver("a:x", "a:"), { paceMs }),
    );
    const connect = (receiver: TestReceiver) => {
      const node = source.nodes[below(source.nodes.length)]!;
      receiver.onCommit = () => {
        differences.push(...receiver.differences(node.keyspaces.storeOf(0), KEYS));
      };
      void receiver.connect(node, [...node.clients].at(-1)!.session);
    };
    receivers.forEach(connect);
    for (let round = 0; round < rounds; round++) {
      const commands = round % 400 === 399 ? [["SWAPDB", "0", "1"]] : randomWrite(round);
      await source.run(commands, below(25));
      expect(differences, `round ${round}: ${commands.join("; ").slice(0, 300)}`).toEqual([]);
      for (const receiver of receivers) {
        if (receiver.endedBy !== undefined || below(60) === 0) connect(receiver);
        else if (below(10) === 0) void receiver.feed.flush();
      }
    }
    for (const { commits } of receivers) expect(commits).toBeGreaterThan(rounds / 20);
    const types = receivers.flatMap(({ patched }) =>
      patched.map((name) => name.replace(/a:x?/, "")),
    );
    expect(types).toEqual(expect.arrayContaining(["hash", "set", "zset", "list", "stream"]));
  });
});
