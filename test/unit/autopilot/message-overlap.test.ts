// While a subscriber moves, the pushes of two nodes are merged. Each must arrive whole, and once.
import { expect, it } from "vitest";
import { MessageOverlap } from "../../../src/autopilot/forwarding/message-overlap.ts";
import { unfriendlyText } from "../../unfriendly-data.ts";

const bulk = (text: string) => `$${text.length}\r\n${text}\r\n`;
const message = (text: string) => `>3\r\n${bulk("message")}${bulk("news")}${bulk(text)}`;
const invalidation = (keys: string) => `>2\r\n${bulk("invalidate")}${keys}`;

it.each([
  ["messages", ""],
  ["the invalidation of a key", invalidation(`*1\r\n${bulk("key")}`)],
  ["the invalidation of all keys", invalidation("_\r\n")],
  ["a key that looks like a negative size", invalidation(`*1\r\n${bulk("\n*1\n$-9\n")}`)],
  ["the end of a subscription", `>3\r\n${bulk("sunsubscribe")}${bulk("shard")}:1\r\n`],
])("merges %s with the messages that both nodes send", (_, push) => {
  const messages = [0, 1, 2, 3].map((seed) => message(unfriendlyText(seed, 100 * seed)));
  const expected = [...messages.slice(0, 3), push, messages[3]!].filter((one) => one !== "");
  for (const chunkBytes of [1, 7, 10_000]) {
    const delivered: string[] = [];
    const overlap = new MessageOverlap((bytes) => {
      delivered.push(Buffer.from(bytes).toString("latin1"));
    });
    const feed = (from: "fromOld" | "fromNew", text: string) => {
      for (let at = 0; at < text.length; at += chunkBytes) {
        const chunk = Buffer.from(text.slice(at, at + chunkBytes), "latin1");
        overlap[from](chunk);
        chunk.fill(0);
      }
    };
    feed("fromOld", messages.slice(0, 3).join(""));
    feed("fromNew", push + messages.slice(1).join(""));
    overlap.takeOver();
    overlap.finish();
    expect(delivered).toEqual(expected);
  }
});

it("delivers the start of an incomplete message when the overlap ends", () => {
  let delivered = "";
  const overlap = new MessageOverlap((bytes) => (delivered += Buffer.from(bytes)));
  const text = message("first") + message("second").slice(0, -4);
  overlap.takeOver();
  overlap.fromNew(Buffer.from(text));
  overlap.finish();
  expect(delivered).toBe(text);
});
