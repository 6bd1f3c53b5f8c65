// Tests how an import compares replies of MDIGEST that arrive in parts.
import { expect, it } from "vitest";
import type { NodeConnection } from "../../../src/backup/rdb/node-connection.ts";
import { StampRules } from "../../../src/backup/rdb/own-writes.ts";
import { ReadBack } from "../../../src/backup/rdb/read-back.ts";
import { fromLatin1, latin1 } from "../../../src/base/latin1.ts";
import { MemoryClient } from "../../../src/client/memory-client.ts";
import { ANY_NODE } from "../../../src/client/request-limits.ts";
import { encodeDigest } from "../../../src/digest/key-digest.ts";
import { codec } from "../codec/codec-under-test.ts";

const digestOf = (index: number) => ({ digest: BigInt(index + 1), expiry: 0n, fieldExpiry: 0 });

function itemOf(index: number, changes = {}): string {
  const item = latin1(encodeDigest({ ...digestOf(index), stamp: 1n, node: 0, ...changes }));
  return `$${item.length}\r\n${item}\r\n`;
}

/** Sends two requests, and passes `items` as the reply to each, in chunks of `chunkBytes`. */
function readBack(items: readonly string[], chunkBytes: number) {
  let parsedBytes = 0;
  const parseReplies: typeof codec.parseReplies = (bytes, ...rest) => {
    parsedBytes += bytes.length;
    return codec.parseReplies(bytes, ...rest);
  };
  const counting = new Proxy(codec, {
    get: (target, name) => (name === "parseReplies" ? parseReplies : Reflect.get(target, name)),
  });
  const client = new MemoryClient({ codec: counting, limits: ANY_NODE });
  const rules = new StampRules(
    () => true,
    () => [],
  );
  const check = new ReadBack({ client, sent: 0 } as unknown as NodeConnection, rules);
  let answers = 0;
  for (let left = 2; left > 0; left--) {
    for (const index of items.keys())
      check.addKey(fromLatin1(`k${index}`), digestOf(index), undefined);
    check.request(0, () => answers++);
  }
  const replies = fromLatin1(`*${items.length}\r\n${items.join("")}`.repeat(2));
  for (let at = 0; at < replies.length; at += chunkBytes)
    client.write(replies.subarray(at, at + chunkBytes));
  const suspects = check.suspects.map(({ key }) => latin1(key));
  return { answers, verified: check.verified, suspects, parsedBytes };
}

it("a long reply that matches is not parsed, although it arrives in parts", () => {
  const items = Array.from({ length: 2000 }, (_, index) => itemOf(index));
  for (const chunkBytes of [1400, 65_536]) {
    const expected = { answers: 2, verified: 4000, suspects: [], parsedBytes: 0 };
    expect(readBack(items, chunkBytes)).toEqual(expected);
  }
});

it.each([
  ["is missing", () => "$-1\r\n"],
  ["is missing in RESP3", () => "_\r\n"],
  ["has another value", (index: number) => itemOf(index, { digest: 99n })],
  ["has another expiry", (index: number) => itemOf(index, { expiry: 1n << 40n })],
])("a key that %s is found, wherever the reply is divided", (_, damaged) => {
  for (const position of [0, 1, 2]) {
    const items = [0, 1, 2].map((index) => (index === position ? damaged(index) : itemOf(index)));
    for (let chunkBytes = 1; chunkBytes <= 210; chunkBytes++) {
      const suspects = [`k${position}`, `k${position}`];
      expect(readBack(items, chunkBytes)).toMatchObject({ answers: 2, verified: 4, suspects });
    }
  }
});
