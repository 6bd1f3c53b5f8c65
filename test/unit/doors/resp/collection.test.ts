// Tests RINGLET COLLECTION: its errors, and the events for clients that follow a collection over
// plain RESP.
import { describe, expect, it } from "vitest";
import { fromLatin1, latin1 } from "../../../../src/base/latin1.ts";
import { encodeKeyedCommand } from "../../../../src/collections/keyed/command.ts";
import { keyedMachines } from "../../../../src/collections/keyed/machine.ts";
import { type Grant, readGrant } from "../../../../src/engine/permissions/grant.ts";
import { decodeFeedMessage, type FeedMessage } from "../../../../src/group/observers/messages.ts";
import { Tickets } from "../../../../src/server/tickets/tickets.ts";
import { failed, type TestClient, TestNode } from "../../server/node-under-test.ts";
import type { Argument } from "../../store/harness.ts";

const KIND = keyedMachines().name;
const set = (value: string) =>
  encodeKeyedCommand({
    type: "set",
    entries: [[new Uint8Array(0), fromLatin1(value)]],
  });

async function connect(): Promise<{ node: TestNode; client: TestClient }> {
  const node = new TestNode();
  const client = node.connect();
  client.raw("HELLO", 3);
  return { node, client };
}

/** The messages that have come, of one machine. */
function told(client: TestClient): FeedMessage[] {
  const pushes = client.take().split(">3\r\n$13\r\nringlet:group\r\n:1\r\n$");
  expect(pushes.shift()).toBe("");
  return pushes.map((text) =>
    decodeFeedMessage(fromLatin1(text.slice(text.indexOf("\r\n") + 2, -2))),
  );
}

async function follow(name = "a") {
  const { node, client } = await connect();
  expect(client.run("RINGLET", "COLLECTION", "FOLLOW", name, 1, KIND, "")).toBe("OK");
  await node.runtime.advance(2000);
  return { node, client };
}

describe("a client that follows a collection", () => {
  it("receives the state and each applied command, and a retried command is applied once", async () => {
    const { node, client } = await follow();
    const types = () => told(client).map(({ type }) => type);
    expect(types()).toEqual(["opened", "state", "reached"]);
    const propose = ["RINGLET", "COLLECTION", "PROPOSE", "a", 5, 1, 1];
    expect(client.run(...propose, set("x"))).toBe("OK");
    await node.runtime.advance(1000);
    expect(types()).toEqual(["applied", "answered"]);
    // As after a lost connection: it is answered again, and not done again.
    expect(client.run(...propose, set("x"))).toBe("OK");
    await node.runtime.advance(1000);
    expect(types()).toEqual(["reached", "answered"]);
  });
});

it.each([[["HELLO", 2]], [["RESET"]]])(
  "a client that sends %s receives no more collection pushes",
  async (words) => {
    const { node, client } = await follow();
    const writer = node.connect();
    writer.raw("HELLO", 3);
    writer.run("RINGLET", "COLLECTION", "FOLLOW", "a", 1, KIND, "");
    await node.runtime.advance(1000);
    client.raw(...words);
    writer.take();
    writer.run("RINGLET", "COLLECTION", "PROPOSE", "a", 1, 1, 1, set("x"));
    await node.runtime.advance(1000);
    expect([client.take(), told(writer).length > 0]).toEqual(["", true]);
  },
);

describe("a follower that does not read its pushes", () => {
  it("has a bounded output buffer, and gets the current state when it reads again", async () => {
    const { node, client } = await follow();
    client.take();
    client.isReading = false;
    const writer = node.connect();
    writer.raw("HELLO", 3);
    writer.run("RINGLET", "COLLECTION", "FOLLOW", "a", 1, KIND, "");
    await node.runtime.advance(1000);
    for (let at = 1; at <= 60; at++) {
      writer.take();
      const command = set(`${at} `.padEnd(100_000));
      expect(writer.run("RINGLET", "COLLECTION", "PROPOSE", "a", 1, at, at, command)).toBe("OK");
      await node.runtime.advance(200);
    }
    expect(client.bufferedBytes).toBeGreaterThan(200_000);
    expect(client.bufferedBytes).toBeLessThan(400_000);
    client.take();
    client.isReading = true;
    client.takeAll();
    const messages = told(client);
    expect(messages.map(({ type }) => type)).toEqual(["part", "state"]);
    expect(latin1((messages[0] as { bytes: Uint8Array }).bytes, 0, 100)).toContain("60 ");
  });
});

describe("a client with a ticket", () => {
  const tickets = () => new Tickets({ audiences: [] });

  /** Authenticates the most recent client with a ticket that has this claim. */
  function admit(node: TestNode, claim: object): void {
    const sessions = [...node.served.dispatcher.clients].map(({ session }) => session);
    const grant = readGrant(claim) as Grant;
    sessions.at(-1)!.admit({ subject: "", expiresAt: Infinity, grant, print: "" });
  }

  it("can follow existing collections that it may read, and change only those that it may write", async () => {
    const node = new TestNode({}, tickets());
    const enter = (claim: object) => {
      const client = node.connect();
      admit(node, claim);
      client.raw("HELLO", 3);
      return client;
    };
    const run = (client: TestClient, ...words: readonly Argument[]) =>
      client.run("RINGLET", "COLLECTION", ...words);
    const refused = failed(expect.stringContaining("NOPERM"));
    const writer = enter({ read: ["room:*"], write: ["room:*"] });
    const reader = enter({ read: ["room:*"] });
    expect(run(reader, "FOLLOW", "other", 1, KIND, "")).toEqual(refused);
    expect(run(reader, "FOLLOW", "room:1", 1, KIND, "")).toBe("OK");
    await node.runtime.advance(2000);
    expect(reader.take()).toBe("");
    expect(run(writer, "FOLLOW", "room:1", 1, KIND, "")).toBe("OK");
    await node.runtime.advance(2000);
    expect(told(reader)[0]!.type).toBe("opened");
    expect(run(reader, "PROPOSE", "room:1", 1, 1, 1, set("x"))).toEqual(refused);
    // A ticket that allows less ends what it does not allow.
    admit(node, { read: ["other"] });
    expect(told(reader)).toMatchObject([{ type: "ended", code: "GROUP_CLOSED" }]);
    expect(run(reader, "FOLLOW", "room:1", 1, KIND, "")).toEqual(refused);
  });
});

describe("RINGLET COLLECTION refuses", () => {
  const FOLLOW = ["FOLLOW", "a", 1, KIND, ""];
  it.each<[string, readonly (string | number)[], string]>([
    ["an unknown action", ["TOUCH", "a"], "ERR syntax error"],
    ["an action named after an Object property", ["constructor", "a"], "ERR syntax error"],
    ["too few arguments", ["FOLLOW", "a", 1, KIND], "ERR syntax error"],
    ["an incomplete log position", [...FOLLOW, "origin", 1], "ERR syntax error"],
    ["a negative log position", [...FOLLOW, "o", -1, 1], "ERR value is not an integer"],
    ["a non-numeric argument", ["FOLLOW", "a", "x", KIND, ""], "ERR value is not an integer"],
    [
      "a name that is not valid UTF-8",
      ["FOLLOW", "\xff", 1, KIND, ""],
      "ERR names and types must be valid UTF-8",
    ],
    ["a name that is too long", ["FOLLOW", "x".repeat(1025), 1, KIND, ""], "ERR names and types"],
    ["to read a collection that is not followed", ["READ", "b", 1], "GROUP_CLOSED"],
    ["to change a collection that is not followed", ["PROPOSE", "b", 1, 1, 1, "x"], "GROUP_CLOSED"],
    ["an empty batch", ["PROPOSE", "a", 1, 1, 1], "ERR syntax error"],
    ["a session below 0", ["PROPOSE", "a", -1, 1, 1, "x"], "ERR value is not an integer"],
    ["a command number 0", ["PROPOSE", "a", 1, 1, 0, "x"], "ERR value is not an integer"],
    [
      "a command number that would overflow",
      ["PROPOSE", "a", 1, 1, `${2n ** 53n - 1n}`, "x"],
      "ERR value is",
    ],
    [
      "a command that is too long",
      ["PROPOSE", "a", 1, 1, 1, "x".repeat(2 ** 20 + 1)],
      "GROUP_TOO_",
    ],
  ])("%s", async (_, words, error) => {
    const { client } = await follow();
    client.take();
    const reply = client.run("RINGLET", "COLLECTION", ...words);
    expect(reply).toEqual(failed(expect.stringContaining(error)));
  });

  it("RESP2 clients, which cannot receive pushes", () => {
    const client = new TestNode().connect();
    const reply = client.run("RINGLET", "COLLECTION", ...FOLLOW);
    expect(reply).toEqual(failed(expect.stringContaining("HELLO 3")));
  });

  it("a second concurrent session, and more than 100 pending reads", async () => {
    const { client } = await follow();
    client.take();
    const propose = (session: number) =>
      client.run("RINGLET", "COLLECTION", "PROPOSE", "a", session, 1, 1, set("x"));
    expect([propose(1), propose(2)]).toEqual(["OK", failed(expect.stringContaining("GROUP_BUSY"))]);
    const read = (id: number) => client.run("RINGLET", "COLLECTION", "READ", "a", id);
    for (let id = 1; id <= 100; id++) expect(read(id)).toBe("OK");
    expect(read(101)).toEqual(failed(expect.stringContaining("GROUP_BUSY")));
  });

  it("following more than 1024 collections", async () => {
    const { client } = await connect();
    const open = (at: number) =>
      client.run("RINGLET", "COLLECTION", "FOLLOW", `c${at}`, at, KIND, "");
    for (let at = 0; at < 1024; at++) expect(open(at)).toBe("OK");
    expect(open(1024)).toEqual(failed(expect.stringContaining("1024")));
  });
});
