/** Pipelines whose commands are slow or have large replies, through sockets. */

import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { createConnection } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Redis } from "ioredis";
import { describe, expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { unfriendlyText } from "../../unfriendly-data.ts";
import { encodeRequest } from "../../unit/store/harness.ts";
import { useMode } from "../helpers/modes.ts";
import { until } from "../helpers/until.ts";
import { startNodes } from "../strict/targets.ts";

type Command = [name: string, ...args: string[]];

const MIB = 2 ** 20;
const VALUE = unfriendlyText("value", MIB);
/** A command on this document takes several milliseconds. */
const DOCUMENT = JSON.stringify({
  items: Array.from({ length: 20_000 }, (_, id) => ({ id, name: `item ${id}`, tags: ["a", "b"] })),
  n: 0,
});
const INCREMENT: Command = ["JSON.NUMINCRBY", "d", ".n", "1"];
/** These commands of a pipeline, and documents of JSON.MGET, take many slices of 2 to 20 ms. */
const [PIPELINED, DOCUMENTS] = [breadth(25, 50), breadth(10, 20)];
/** The replies of 1 MiB in a pipeline, which exceed both limits and the buffers of a socket. */
const LARGE_REPLIES = breadth(24, 48);
const times = <Item>(count: number, item: Item): Item[] => Array(count).fill(item);
const upTo = (count: number) => Array.from({ length: count }, (_, index) => String(index + 1));

async function pipeline(client: Redis, commands: readonly Command[]): Promise<unknown[]> {
  const results = await client.pipeline(commands.map((words) => ["call", ...words])).exec();
  return results!.map(([error, reply]) => error?.message ?? reply);
}

/** Returns the results of calling `probe` repeatedly until `work` has finished. */
async function during<Result>(work: Promise<unknown>, probe: () => Promise<Result>) {
  let isDone = false;
  const done = work.finally(() => {
    isDone = true;
  });
  const results: Result[] = [];
  while (!isDone) results.push(await probe());
  await done;
  return results;
}

/** Returns the index of the leader, or of a follower. A ring and a standalone node have no follower. */
async function memberIn(role: string, connect: (member: number) => Redis): Promise<number> {
  const statuses = await Promise.all(
    [0, 1, 2].map((member) =>
      connect(member)
        .call("RINGLET", "DESCRIBE")
        .catch(() => null),
    ),
  );
  return statuses.findIndex((status) => {
    const strict = JSON.parse(String(status))?.strict;
    return (strict?.leader === strict?.self) === (role === "leader");
  });
}

describe.each(["standalone", "strict", "ring"] as const)("slow commands, %s", (mode) => {
  const connect = useMode(mode, { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" });

  it.each(mode === "strict" ? ["leader", "follower"] : ["leader"])(
    "other clients are served in the middle of a pipeline (%s)",
    async (role) => {
      const member = mode === "strict" ? await memberIn(role, connect) : 0;
      const [client, other] = [connect(member), connect(member)];
      await other.call("JSON.SET", "d", "$", DOCUMENT);
      const replies = pipeline(client, times(PIPELINED, INCREMENT));
      const seen = await during(replies, () => other.call("JSON.GET", "d", ".n"));
      expect((await replies).map(String)).toEqual(upTo(PIPELINED));
      expect(seen.filter((n) => n !== "0" && n !== String(PIPELINED))).not.toEqual([]);
    },
  );

  if (mode === "standalone") {
    it("other clients are served between the chunks of a pipeline on the fast path", async () => {
      const [client, other] = [connect(), connect()];
      await other.rpush("list", ...times(90_000, "element"));
      // A large request grows the socket's buffers, so that all chunks arrive in one turn.
      await client.set("large", VALUE.repeat(16));
      const search: Command = ["LREM", "list", "0", "x".repeat(500)];
      const commands = times<Command[]>(600, [search, ["INCR", "count"]]).flat();
      const replies = pipeline(client, commands);
      const seen = await during(replies, () => other.get("count"));
      expect((await replies).at(-1)).toBe(600);
      expect(seen.filter((count) => count !== null && count !== "600")).not.toEqual([]);
    });

    it("JSON.MGET serves other clients, and does not reflect their writes", async () => {
      const [client, other] = [connect(), connect()];
      await other.call("JSON.SET", "d", "$", DOCUMENT);
      const replies = pipeline(client, [
        ["JSON.MGET", ...times(DOCUMENTS, "d"), "missing", "$..n"],
      ]);
      const seen = await during(replies, () => other.call(...INCREMENT));
      const [values] = (await replies) as string[][];
      expect(values).toEqual([...times(DOCUMENTS, values![0]), null]);
      expect(seen.length - JSON.parse(values![0]!)[0]).toBeGreaterThan(2);
    });
  }

  if (mode !== "strict") return;

  it("no member shows a part of a transaction that is applied in slices", async () => {
    const client = connect();
    await client.call("JSON.SET", "d", "$", DOCUMENT);
    const transaction = client.multi(times(20, ["call", ...INCREMENT])).exec();
    const readers = [0, 1, 2].map(connect);
    const readAll = () => Promise.all(readers.map((each) => each.call("JSON.GET", "d", ".n")));
    const seen = await during(transaction, readAll);
    expect(seen.flat().filter((n) => n !== "0" && n !== "20")).toEqual([]);
    expect((await transaction)!.map(([, reply]) => String(reply))).toEqual(upTo(20));
    expect(await readAll()).toEqual(times(3, "20"));
  });
});

describe.each(["leader", "follower"])("large replies on a strict %s", (role) => {
  const connect = useMode("strict", { outputLimit: 4 * MIB, inFlightBudget: 8 * MIB });
  const GET: Command = ["GET", "big"];

  it.each<[string, Command[], Command]>([
    ["reads", [], GET],
    ["reads after a write", [["SET", "a", "1"]], GET],
    ["writes", [], ["GETEX", "big", "PERSIST"]],
    ["reads between writes", [["SET", "a", "1"]], ["GETRANGE", "big", "0", "-1"]],
    ["reads of a key with an expiry", [], ["GET", "volatile"]],
  ])(
    "a pipeline of %s pauses at the output limit, and is answered in full",
    async (_, head, read) => {
      const other = connect(await memberIn(role, connect));
      await other.set("big", VALUE);
      if (read[1] === "volatile") await other.set("volatile", VALUE, "EX", 1000);
      // The socket reads nothing until it has a listener for data.
      const socket = createConnection(other.options.port!, other.options.host);
      onTestFinished(() => void socket.destroy());
      await once(socket, "connect");
      const group = [...head, read];
      const commands =
        read === GET
          ? [...head, ...times(LARGE_REPLIES, read)]
          : times(LARGE_REPLIES, group).flat();
      socket.write(commands.map(encodeRequest).join(""));
      const unsentBytes = async () => {
        const matches = String(await other.client("LIST")).matchAll(/ omem=(\d+)/g);
        return Math.max(...Array.from(matches, ([, bytes]) => Number(bytes)));
      };
      await until(async () => (await unsentBytes()) > MIB);
      expect(await unsentBytes()).toBeLessThan(9 * MIB);
      let missing =
        LARGE_REPLIES * `$${MIB}\r\n${VALUE}\r\n`.length +
        (commands.length - LARGE_REPLIES) * "+OK\r\n".length;
      socket.on("data", (bytes) => {
        missing -= bytes.length;
      });
      await until(() => missing <= 0);
      expect(missing).toBe(0);
    },
  );

  it("counts the commands of a pipeline of reads once, and replies in order", async () => {
    const client = connect(await memberIn(role, connect));
    await client.mset("big", VALUE, "small", "s");
    await client.config("RESETSTAT");
    const replies = await pipeline(client, times<Command[]>(6, [GET, ["GET", "small"]]).flat());
    expect(replies.map((reply) => String(reply).length)).toEqual(times(6, [MIB, 1]).flat());
    expect(await client.info("commandstats")).toContain("cmdstat_get:calls=12,");
  });

  it("replaces replies beyond both limits with errors if their size was not foreseen", async () => {
    const client = connect(await memberIn(role, connect));
    await client.mset("big", VALUE, "small", "s", "count", 0);
    const pairs = (key: string) =>
      times<Command[]>(40, [
        ["INCR", "count"],
        ["GETRANGE", key, "0", "-1"],
      ]).flat();
    let replies: unknown[] = [];
    let rounds = 0;
    // Small replies widen the window, unless the machine is so busy that they count as slow.
    await until(async () => {
      rounds++;
      await pipeline(client, pairs("small"));
      replies = await pipeline(client, pairs("big"));
      return String(replies.at(-1)).startsWith("DONE");
    });
    const first = replies.findIndex((reply) => String(reply).startsWith("DONE"));
    expect(replies.slice(0, first).filter((reply) => reply === VALUE).length).toBe(7);
    for (const reply of replies.slice(first)) {
      expect(reply).toContain("the replies of its pipeline exceeded 8388608 bytes");
    }
    expect(await client.get("count")).toBe(String(80 * rounds));
  });
});

it("a short strict log of slow commands is compacted, and survives a restart", async () => {
  const data = mkdtempSync(join(tmpdir(), "ringlet-pipelines-"));
  onTestFinished(() => rmSync(data, { recursive: true }));
  const withNode = async (use: (client: Redis) => Promise<void>) => {
    const [node] = await startNodes(1, { strict: "all", data });
    await node!.ready();
    const client = new Redis(node!.address);
    await use(client).finally(() => {
      client.disconnect();
      return node!.close();
    });
  };
  const snapshots = () => readdirSync(data).filter((name) => /^strict-state-\d+$/.test(name));
  let last: unknown;
  await withNode(async (client) => {
    await client.call("JSON.SET", "d", "$", DOCUMENT);
    const before = snapshots();
    await until(async () => {
      last = (await pipeline(client, times(20, INCREMENT))).at(-1);
      return snapshots().some((name) => !before.includes(name));
    });
  });
  await withNode(async (client) =>
    expect(await client.call("JSON.GET", "d", ".n")).toBe(String(last)),
  );
});
