// Tests messages between members: who receives them, and what happens when a link does not accept
// them.
import { expect, it } from "vitest";
import { FieldWriter } from "../../../../src/base/fields.ts";
import { latin1 } from "../../../../src/base/latin1.ts";
import { SILENT } from "../../../../src/base/logger.ts";
import { MessageLinks, type MessageRing } from "../../../../src/cluster/messages/message-links.ts";
import {
  readRecords,
  writeFollows,
  writeMessage,
} from "../../../../src/cluster/messages/records.ts";
import { REQUEST_KIND } from "../../../../src/cluster/ring-api.ts";
import { decodeRequest } from "../../../../src/link/host-frame.ts";

const TEXT = new TextEncoder();
const ROOM = TEXT.encode("room");

/** A link that takes what it is sent, until it is told not to. */
class FakeLink {
  readonly heard: string[] = [];
  bufferedBytes = 0;
  drain: (() => void) | undefined;

  whenDrained(task: () => void): void {
    this.drain = task;
  }
  send(frame: Uint8Array): void {
    readRecords(decodeRequest(frame).body, {
      message: (_, channel, text) => this.heard.push(`${latin1(channel)} ${text.length}`),
      subscribers: (_, name, count) => this.heard.push(`${latin1(name)} has ${count}`),
      reset: () => this.heard.push("reset"),
      follows: (place) => this.heard.push(`follows ${place}`),
      eventSettings: () => this.heard.push("event settings"),
      ask: () => this.heard.push("ask"),
      answer: () => this.heard.push("answer"),
    });
  }
}

/** Like unmetLinksTo(), after the links have opened and received the subscriber counts. */
function linksTo(...links: FakeLink[]) {
  const result = unmetLinksTo(...links);
  for (const [index, link] of links.entries()) {
    result.meet(index);
    link.heard.length = 0;
  }
  return result;
}

function unmetLinksTo(...links: FakeLink[]) {
  const members = links.map((_, index) => ({ index, address: { host: "h", port: index } }));
  const turn: (() => void)[] = [];
  const nextTurn: (() => void)[] = [];
  let up: (event: object) => void = () => {};
  let take: (request: { link: number; body: Uint8Array }) => unknown = () => {};
  const told: string[] = [];
  const asked: number[] = [];
  const messages = new MessageLinks({
    ring: {
      topology: { members, memberAt: (index: number) => members[index] },
      linkTo: ({ index }: { index: number }) => links[index],
      flushLinks: () => {},
      longCommands: { progress() {} },
      request: async ({ index }: { index: number }) => {
        asked.push(index);
        return new Uint8Array(0);
      },
      onRequest: (kind: number, listener: typeof take) => {
        if (kind === REQUEST_KIND.messages) take = listener;
      },
      onMembers: (listener: typeof up) => {
        up = listener;
        return () => {};
      },
    } as unknown as MessageRing,
    runtime: {
      monotonic: () => 0,
      endOfTurn: (task) => turn.push(task),
      after: (ms, task) => {
        if (ms <= 1) nextTurn.push(task);
        return { cancel() {} };
      },
    },
    log: SILENT,
    maxFrameBytes: () => 50_000_000,
  });
  messages.serve({
    told: (_, _channel, text) => void told.push(latin1(text)),
    tellAll: (each) => each("channel", ROOM, 3),
  });
  const endTurn = () => {
    for (const task of turn.splice(0)) task();
  };
  const beginTurn = () => {
    for (const task of nextTurn.splice(0)) task();
  };
  const meet = (index: number) => up({ kind: "up", member: members[index] });
  const hear = (link: number, write: (to: FieldWriter) => void) => {
    const body = new FieldWriter();
    write(body);
    take({ link, body: body.done() });
  };
  const ask = (link: number) => take({ link, body: new Uint8Array(0) });
  return { messages, beginTurn, endTurn, meet, hear, told, ask, asked };
}

it("a long message goes to one member in each turn, and stays before later messages", () => {
  const links = [new FakeLink(), new FakeLink()];
  const { messages, beginTurn, endTurn } = linksTo(...links);
  const heard = () => links.map((link) => link.heard.join());
  messages.publish("channel", ROOM, new Uint8Array(2_000_000));
  messages.publish("channel", ROOM, new Uint8Array(1));
  endTurn();
  expect(heard()).toEqual(["", ""]);
  beginTurn();
  expect(heard()).toEqual(["room 2000000,room 1", ""]);
  beginTurn();
  expect(heard()).toEqual(["room 2000000,room 1", "room 2000000,room 1"]);
});

it("messages queue in order while a link is congested, and are dropped if the queue is too large", () => {
  const link = new FakeLink();
  const { messages, beginTurn, endTurn } = linksTo(link);
  link.bufferedBytes = 10_000_000;
  for (const megabytes of [1, 30, 30, 20, 2]) {
    messages.publish("channel", ROOM, new Uint8Array(megabytes * 1_000_000));
  }
  endTurn();
  expect(link.heard).toEqual([]);
  link.bufferedBytes = 0;
  link.drain!();
  for (let turn = 0; turn < 3; turn++) beginTurn();
  expect(link.heard).toEqual([
    ...["room 1000000", "room 30000000", "room 30000000", "room 2000000"],
    ...["reset", "room has 3"],
  ]);
  expect(messages.dropped).toBe(1);
  expect(() => messages.publish("channel", ROOM, new Uint8Array(50_000_000))).toThrow(
    "--max-frame",
  );
});

it("a member announces once that it has received a script's message", () => {
  const present = new FakeLink();
  const { messages, endTurn } = linksTo(present);
  messages.follow({ heard: 7, applied: 7, reach: () => undefined });
  for (const text of ["one", "three"]) {
    messages.publish("channel", ROOM, TEXT.encode(text));
    endTurn();
  }
  expect(present.heard).toEqual(["follows 7", "room 3", "room 5"]);
});

it("a reply to a script's message, and its sender's later messages, wait for that message", async () => {
  const { messages, hear, told } = linksTo(new FakeLink(), new FakeLink());
  let reached = () => {};
  messages.follow({
    heard: 0,
    applied: 0,
    reach: (place) => (place === 7 ? new Promise((resolve) => (reached = resolve)) : undefined),
  });
  const say = (link: number, text: string) =>
    hear(link, (to) => writeMessage(to, "channel", ROOM, TEXT.encode(text)));
  hear(0, (to) => writeFollows(to, 7));
  say(0, "answer");
  hear(0, (to) => writeFollows(to, 8));
  say(0, "more");
  say(1, "of another member");
  expect(told).toEqual(["of another member"]);
  reached();
  await Promise.resolve();
  expect(told).toEqual(["of another member", "answer", "more"]);
});

it("an exchange follows the frames that are queued for a congested link", async () => {
  const link = new FakeLink();
  const { messages, endTurn, ask, asked } = linksTo(link);
  link.bufferedBytes = 10_000_000;
  messages.publish("channel", ROOM, TEXT.encode("hello"));
  const response = Promise.resolve(ask(0)).then(() => link.heard.push("response"));
  const exchange = messages.exchange("cluster");
  endTurn();
  await new Promise((resolve) => setImmediate(resolve));
  expect([link.heard, asked]).toEqual([[], []]);
  link.bufferedBytes = 0;
  link.drain!();
  await Promise.all([response, exchange]);
  expect([link.heard, asked]).toEqual([["room 5", "response"], [0]]);
});
