// CONFIG SET of a setting that describes the data reaches every member.
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { ELECTION, freePorts } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { linked } from "../helpers/linked.ts";

it.each([
  ["a ring", {}],
  ["a strict cluster", { strict: "all", oneServer: false }],
])(
  "a shared setting changes on all members of %s, including one that was down",
  async (_, options) => {
    const peers = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    const dynSeeds = peers.map((peer, at) => `${peer}:r${at}:localdc:0`);
    const start = async (at: number) => {
      const place = { rack: `r${at}`, tokens: "0", dynListen: peers[at], dynSeeds };
      const node = await createNode(
        orInMemory({ ...ELECTION, ...options, ...place, listen: "127.0.0.1:0" }),
      );
      const client = new Redis(node.url, { lazyConnect: true });
      const stop = () => {
        client.disconnect();
        return node.close();
      };
      onTestFinished(stop);
      await node.ready();
      const get = async (name: string) => Object.values(await client.config("GET", name)).at(-1);
      return { node, client, stop, get };
    };
    const [one, two, three] = await Promise.all([start(0), start(1), start(2)]);
    await linked([one.node, two.node, three.node]);

    await one.client.config("SET", "notify-keyspace-events", "Eg", "maxmemory", "100mb");
    await expect.poll(() => three.get("notify-keyspace-events")).toBe("gE");
    expect(await three.get("maxmemory")).toBe("0");
    const subscriber = three.client.duplicate();
    onTestFinished(() => subscriber.disconnect());
    const deleted = new Promise((resolve) => subscriber.on("message", (_, key) => resolve(key)));
    await subscriber.subscribe("__keyevent@0__:del");
    await expect.poll(() => two.get("notify-keyspace-events")).toBe("gE");
    await two.client.set("session", "1");
    await two.client.del("session");
    expect(await deleted).toBe("session");
    subscriber.disconnect();

    await three.stop();
    await two.client.call("FT.CONFIG", "SET", "TIMEOUT", "1234");
    await two.client.config("SET", "notify-keyspace-events", "Ex");
    const restarted = await start(2);
    for (const member of [one, restarted]) {
      await expect.poll(() => member.get("search-timeout")).toBe("1234");
      await expect.poll(() => member.get("notify-keyspace-events")).toBe("xE");
    }
  },
);
