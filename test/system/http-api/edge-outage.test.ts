// Tests edge nodes whose member is down, or rejects them, for several reconnection attempts.
import { expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { EdgeNode } from "../../../src/edge/edge-node.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { webRuntime } from "../../../src/runtime/web/web-runtime.ts";
import { dialWebSocket } from "../../../src/runtime/web/web-socket.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { CuttableProxy } from "../helpers/proxy.ts";
import { until } from "../helpers/until.ts";

const text = (bytes: unknown) => new TextDecoder().decode(bytes as Uint8Array);

async function startMember(given?: number) {
  const port = given ?? (await freePorts(1))[0];
  const member = await createNode({ listen: "127.0.0.1:0", webListen: `127.0.0.1:${port}` });
  onTestFinished(() => member.close());
  return member;
}

/** An edge node with a clock that the test can advance, and a count of its attempts to connect. */
function startEdge(port: number) {
  const facts = { dials: 0, skippedMs: 0 };
  const edge = new EdgeNode({
    addresses: [`ws://127.0.0.1:${port}`],
    codec: loadCodec(),
    password: () => "",
    dial: (url) => {
      facts.dials++;
      return dialWebSocket(url, WebSocket);
    },
    runtime: {
      ...webRuntime,
      monotonic: () => webRuntime.monotonic() + facts.skippedMs,
      // The jitter of the backoff becomes 2% of its maximum.
      randomBytes: (length) => new Uint8Array(length).fill(5),
    },
    onWake: () => () => {},
  });
  onTestFinished(() => edge.close());
  const afterDials = (count: number) => {
    const wanted = facts.dials + count;
    return until(() => facts.dials >= wanted);
  };
  return { edge, facts, afterDials };
}

it.each(["restarts", "has too many clients"])(
  "follow(), subscribe() and changes() continue after the member %s",
  async (outage) => {
    let member = await startMember();
    const { port } = member.webAddress!;
    const proxy = await CuttableProxy.start(port);
    const { edge, afterDials } = startEdge(outage === "restarts" ? port : proxy.port);
    const followed = edge.follow({ prefix: "key" });
    const subscription = edge.subscribe("news");
    const changes = edge.changes({ prefix: "key" });
    await Promise.all([followed.ready, subscription.ready, changes.next(), edge.ready()]);

    if (outage === "restarts") await member.close();
    else await member.execute(["CONFIG", "SET", "maxclients", 1]);
    proxy.cut();
    const afterOutage = changes.next();
    await afterDials(20);
    expect([followed.isFresh, followed.error]).toEqual([false, undefined]);
    if (outage === "restarts") member = await startMember(port);
    else await member.execute(["CONFIG", "SET", "maxclients", 100]);

    await member.set("key", "value");
    await until(() => followed.isFresh && text(followed.get("key")) === "value");
    expect((await afterOutage).value.kind).toBe(outage === "restarts" ? "resync" : "set");
    await until(async () => (await member.execute(["PUBLISH", "news", "hello"])) === 1);
    expect(text((await subscription.next()).value.message)).toBe("hello");
  },
);

it("a command waits for a connection for timeoutMs, or for 30 s by default", async () => {
  const [port] = (await freePorts(1)) as [number];
  const { edge, facts, afterDials } = startEdge(port);
  const waiting = [Number.POSITIVE_INFINITY, 3_600_000].map((timeoutMs) =>
    edge.execute(["INCR", "count"], { timeoutMs }),
  );
  const byDefault = edge.execute(["INCR", "count"]);
  facts.skippedMs = 35_000;
  await expect(byDefault).rejects.toMatchObject({ code: "DIAL_FAILED" });
  await afterDials(2);
  const member = await startMember(port);
  expect(await Promise.all(waiting)).toEqual([1, 2]);
  expect(text(await member.get("count"))).toBe("2");
});

it("the connection of a blocking command that gave up is not opened again", async () => {
  const [port] = (await freePorts(1)) as [number];
  const { edge, facts } = startEdge(port);
  const blocked = edge.execute(["BLPOP", "queue", 0]);
  facts.skippedMs = 35_000;
  await expect(blocked).rejects.toMatchObject({ code: "DIAL_FAILED" });
  await edge.close();
  const { dials } = facts;
  // The reconnects of another node show that enough time has passed.
  await startEdge(port).afterDials(4);
  expect(facts.dials).toBe(dials);
});
