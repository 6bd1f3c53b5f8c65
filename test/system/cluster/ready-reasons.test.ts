// ready() says why a node is not ready, also without a logger.

import { it, type TestContext } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { ELECTION, freePorts } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { AT_ONE } from "../helpers/levels.ts";
import { until } from "../helpers/until.ts";

const HOST = "127.0.0.1";

/** Returns the peer addresses of three members, and a function that starts one of them. */
async function threeMembers({ onTestFinished }: TestContext, common: CreateNodeOptions = {}) {
  const addresses = (await freePorts(3)).map((port) => `${HOST}:${port}`);
  const start = async (index: number, more: CreateNodeOptions = {}): Promise<Node> => {
    const node = await createNode(
      orInMemory({
        listen: `${HOST}:0`,
        tokens: "0",
        rack: `r${index}`,
        dynListen: addresses[index],
        dynSeeds: addresses.map((address, rack) => `${address}:r${rack}:localdc:0`),
        ...AT_ONE,
        ...common,
        ...more,
      }),
    );
    onTestFinished(() => node.close());
    return node;
  };
  return { addresses, start };
}

it.concurrent("warns once of a wrong secret, and keeps waiting", async (context) => {
  const { expect, onTestFinished } = context;
  const { addresses, start } = await threeMembers(context, { reconnectMaxMs: 200 });
  const warnings: Error[] = [];
  const listener = (warning: Error) => {
    if (warning.message.includes(addresses[1]!)) warnings.push(warning);
  };
  process.on("warning", listener);
  onTestFinished(() => void process.off("warning", listener));
  const cluster = { secret: "the right secret of the cluster" };
  await start(1, { cluster: { secret: "the wrong secret of the cluster" } });
  const node = await start(0, { cluster });
  const waiting = Promise.all([node.ready(), node.ready()]);
  await until(() => warnings.length > 0);
  await start(2, { cluster });
  await waiting;
  expect(warnings).toHaveLength(1);
  expect(warnings[0]).toMatchObject({
    code: "RINGLET_NOT_READY",
    message: expect.stringMatching(/cluster secrets of the two nodes differ/),
  });
});

it.concurrent("names the unreachable members when the wait ends", async (context) => {
  const { expect } = context;
  const { addresses, start } = await threeMembers(context);
  const node = await start(0);
  const message = expect.stringMatching(`not connected to ${addresses[1]} .*${addresses[2]} `);
  await expect(node.ready({ timeoutMs: 50 })).rejects.toMatchObject({ code: "NOT_READY", message });

  const signal = AbortSignal.timeout(50);
  const error = await node.ready({ signal }).catch((error: unknown) => error);
  expect(error).toBe(signal.reason);
  expect(error).toMatchObject({ name: "TimeoutError", message, stack: message });

  const own = new Error("the application's reason");
  await expect(node.ready({ signal: AbortSignal.abort(own) })).rejects.toBe(own);
  expect(own.message).toBe("the application's reason");

  const closed = expect(node.ready()).rejects.toMatchObject({ code: "CLOSED" });
  await node.close();
  await closed;
  await expect(node.ready()).rejects.toMatchObject({ code: "CLOSED" });
});

it.concurrent("rejects after a strict majority has restarted without disks", async (context) => {
  const { expect } = context;
  const { start } = await threeMembers(context, { strict: "all", ...ELECTION });
  const nodes = await Promise.all([0, 1, 2].map((index) => start(index)));
  await Promise.all(nodes.map((node) => node.ready()));
  const survivor = nodes[0]!;
  await survivor.set("key", "value");
  await Promise.all(nodes.slice(1).map((node) => node.close()));
  const restarted = await Promise.all([start(1), start(2)]);
  const message = expect.stringMatching(
    /restarted without the log.*Run `ringlet group recover --group strict` at localdc\/r0\/0 \(127/,
  );
  for (const node of restarted) {
    await expect(node.ready()).rejects.toMatchObject({ code: "STRICT_NO_MAJORITY", message });
  }
  // The member with the only copy of the log must keep running.
  await expect.poll(() => survivor.ready({ timeoutMs: 50 }).catch(String)).toEqual(message);
  await expect(survivor.ready({ timeoutMs: 1500 })).rejects.toMatchObject({
    code: "NOT_READY",
    message,
  });

  await survivor.execute(["RINGLET", "GROUP", "RECOVER", "strict", "ACCEPT-DATA-LOSS"]);
  await restarted[0]!.ready();
  expect(Buffer.from((await restarted[0]!.get("key"))!).toString()).toBe("value");
});
