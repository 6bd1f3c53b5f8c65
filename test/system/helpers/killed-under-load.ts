// Kills nodes with persistence under load, and checks that acknowledged writes survive the restart.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { unfriendlyBytes } from "../../unfriendly-data.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import { RawClient } from "../differential/raw-client.ts";
import { type RunningNode, startNode } from "./harness.ts";
import { until } from "./until.ts";

export async function newDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "ringlet-data-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return join(directory, "data");
}

export const connect = ({ port }: Pick<RunningNode, "port">) =>
  RawClient.connect({ host: "127.0.0.1", port, noDelay: true });

/** Each value is the number of its round, and one of these. */
const PADDINGS = Array.from(
  { length: 50 },
  (_, i) => `:${unfriendlyBytes(i, 2 * i).toString("latin1")}`,
);

/** Sends commands until the node is gone. Returns the last round that was acknowledged. */
async function writeOn(client: RawClient, name: string): Promise<number> {
  for (let round = 1; ; round++) {
    const commands = PADDINGS.map((padding, i) => ["SET", `${name}:${i}`, round + padding]);
    try {
      await client.send([...commands, ["HSET", `${name}:hash`, `field${round}`, round]]);
    } catch {
      return round - 1;
    }
  }
}

/** `modes` are the values of --fsync to test. */
export function testKilledUnderLoad(modes: readonly string[]): void {
  it.each(modes)(
    "keeps every acknowledged write after kill -9 under load, with --fsync %s",
    async (fsync) => {
      const flags = ["--data", await newDirectory(), "--fsync", fsync, "--rewrite-min", "100kb"];
      const answered = new Map<string, number>();
      const expectAnswered = async (reader: RawClient) => {
        for (const [name, round] of answered) {
          const keys = PADDINGS.map((_, i) => ["GET", `${name}:${i}`]);
          const values = (await reader.send(keys)).map((reply) => String(decodeReply(reply)));
          const rounds = values.map((value) => Number.parseInt(value, 10));
          expect(Math.min(...rounds)).toBeGreaterThanOrEqual(round);
          expect(values).toEqual(PADDINGS.map((padding, i) => rounds[i] + padding));
          const [fields] = await reader.send([["HLEN", `${name}:hash`]]);
          expect(decodeReply(fields!)).toBeGreaterThanOrEqual(round);
        }
      };
      for (let life = 0; life < breadth(1, 3); life++) {
        const node = await startNode({ flags });
        const reader = await connect(node);
        await expectAnswered(reader);
        await reader.send([
          ["SET", "soon", "1", "PX", "1"],
          ["SET", "late", "1", "EX", "1000"],
        ]);
        const names = ["a", "b", "c"].map((name) => `${name}${life}`);
        const writers = await Promise.all(names.map(() => connect(node)));
        const written = Promise.all(names.map((name, i) => writeOn(writers[i]!, name)));
        // A writer starts its second round when its first one has been acknowledged.
        const fields = names.map((name) => ["HEXISTS", `${name}:hash`, "field2"]);
        await until(async () => (await reader.send(fields)).every((reply) => reply === ":1\r\n"));
        // The load outlasts a sync and a rewrite.
        await new Promise((done) => setTimeout(done, 1300));
        await node.stop("SIGKILL");
        for (const [i, round] of (await written).entries()) answered.set(names[i]!, round);
        expect(Math.min(...answered.values())).toBeGreaterThan(0);
      }
      const node = await startNode({ flags });
      const client = await connect(node);
      await expectAnswered(client);
      const [soon, late] = await client.send([
        ["GET", "soon"],
        ["TTL", "late"],
      ]);
      expect(decodeReply(soon!)).toBeNull();
      expect(decodeReply(late!)).toBeGreaterThan(900);
    },
  );
}
