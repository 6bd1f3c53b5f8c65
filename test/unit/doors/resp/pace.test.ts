/** Tests the rate limit per client and the connection limit per address. */
import { describe, expect, it } from "vitest";
import { openMetrics } from "../../../../src/doors/admin-http/open-metrics.ts";
import { readGrant } from "../../../../src/engine/permissions/grant.ts";
import { failed, type TestClient, TestNode } from "../../server/node-under-test.ts";

const ALL = readGrant({ admin: true });

/** Gives the most recent client an identity, as a ticket would. */
function name(node: TestNode, subject: string): void {
  if (typeof ALL === "string") throw new Error(ALL);
  const { session } = [...node.served.dispatcher.clients].at(-1)!;
  session.admit({ subject, expiresAt: Infinity, grant: ALL, print: "" });
}

const send = (client: TestClient, count: number) =>
  client.send(...Array.from({ length: count }, () => ["GET", "key"]));

describe("a client limited to 100 commands per second with a burst of 200", () => {
  const start = () => new TestNode({ clientCommandsPerSecond: 100, clientBurstMs: 2000 });

  it("gets all its replies, but reading pauses while it is over the limit", async () => {
    const node = start();
    const client = node.connect();
    send(client, 200);
    expect(client.paused).toBe(false);
    send(client, 100);
    expect(client.take()).toBe("$-1\r\n".repeat(300));
    expect(client.paused).toBe(true);
    await node.runtime.advance(800);
    expect(client.paused).toBe(true);
    await node.runtime.advance(300);
    expect(client.paused).toBe(false);
    expect(openMetrics(node.served.metrics)).toContain("ringlet_clients_slowed_total 1\n");
  });

  it("cannot bypass the limit with another connection", () => {
    const node = start();
    send(node.connect(), 300);
    expect(node.connect().paused).toBe(true);
  });

  it("is identified by its ticket's subject if other clients share its address", () => {
    const node = start();
    const [ann, bob] = ["ann", "bob"].map((subject) => {
      const client = node.connect();
      name(node, subject);
      return client;
    });
    send(ann!, 300);
    send(bob!, 10);
    expect([ann!.paused, bob!.paused]).toEqual([true, false]);
  });

  it("resumes when the limit is lifted", async () => {
    const node = start();
    const client = node.connect();
    send(client, 10_000);
    node.served.node.settings.set("clientCommandsPerSecond", 0);
    await node.runtime.advance(100);
    expect(client.paused).toBe(false);
  });
});

it("a client that exceeds the byte rate limit is paused", () => {
  const client = new TestNode({ clientBytesPerSecond: 1000, clientBurstMs: 1000 }).connect();
  client.run("SET", "key", "x".repeat(900));
  expect(client.paused).toBe(false);
  client.run("SET", "key", "x".repeat(900));
  expect(client.paused).toBe(true);
});

it("--maxclients-per-address limits the connections from one address", () => {
  const node = new TestNode({ clientsPerAddress: 2 });
  const [first] = [node.connect(), node.connect()];
  const third = node.connect();
  expect(third.read()).toEqual(failed("ERR max number of clients of this address reached"));
  expect(third.closed).toBe(true);
  first!.hangUp();
  expect(node.connect().run("PING")).toBe("PONG");
});
