/** The digest of a stored value, of its RDB encoding and of its copies must be equal. */
import { describe, expect, it } from "vitest";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import { DigestBuilder } from "../../../src/digest/digest-builder.ts";
import { decodeDigest, isSameKey } from "../../../src/digest/key-digest.ts";
import { digestNow, KeyDigester } from "../../../src/digest/stored-digest.ts";
import { Verification } from "../../../src/digest/verification.ts";
import { digestOfBody } from "../../../src/rdb/digest-value.ts";
import { withBatches } from "../../../src/rdb/dump-batches.ts";
import { openPayload } from "../../../src/rdb/payload.ts";
import { redisValues } from "../../../src/rdb/redis-values.ts";
import { loadRdbModule } from "../../../src/runtime/node/wasm/rdb.ts";
import { Harness } from "../store/harness.ts";
import { fillAllTypes, LATER, run } from "./values.ts";

function newHarness(types: boolean): Harness {
  const harness = new Harness({ types });
  harness.store.useRingFormat();
  harness.store.valueFormat = redisValues;
  return harness;
}

const itemsOf = (harness: Harness, ...words: string[]) =>
  (harness.run(...words) as (string | number | null)[]).map((item) =>
    typeof item === "string" ? fromLatin1(item) : item,
  );
const digestOf = (harness: Harness, key: string) =>
  decodeDigest(itemsOf(harness, "MDIGEST", key)[0] as Uint8Array);

describe.each([
  ["a standalone node", true],
  ["a ring member", false],
])("on %s", (_, types) => {
  it("MDIGEST, the payload of DUMP and a copy in the other kernel have the same digest", () => {
    const [source, target] = [newHarness(types), newHarness(!types)];
    const keys = fillAllTypes(source);
    const items = itemsOf(source, "MDIGEST", "missing", ...keys, "missing");
    expect([items.shift(), items.pop()]).toEqual([null, null]);
    const seen = new Set<bigint>();
    for (const [at, key] of keys.entries()) {
      const stored = decodeDigest(items[at] as Uint8Array);
      const payload = fromLatin1(source.run("DUMP", key) as string);
      const { body, version } = openPayload(payload)!;
      const { digest, fieldExpiry } = stored;
      expect(digestOfBody(body, version), key).toEqual({ digest, fieldExpiry });
      expect(digestNow(source.store, 0, fromLatin1(key)), key).toEqual(stored);
      expect(target.run("RESTORE", "copy", stored.expiry, payload, "REPLACE", "ABSTTL")).toBe("OK");
      expect(isSameKey(digestOf(target, "copy"), stored), key).toBe(true);
      seen.add(digest);
    }
    expect(seen.size).toBe(keys.length);
  });

  it("MEXPORT appends the digest to each item of MDUMP, with both encoders", () => {
    const harness = newHarness(types);
    const keys = [...fillAllTypes(harness), "missing"];
    const expected = itemsOf(harness, "MDUMP", ...keys).map((item, at) =>
      item instanceof Uint8Array
        ? Buffer.concat([
            item,
            (itemsOf(harness, "MDIGEST", keys[at]!)[0] as Uint8Array).slice(0, 8),
          ])
        : item,
    );
    const asText = (item: unknown) =>
      item instanceof Uint8Array ? Buffer.from(item).toString("latin1") : item;
    for (const format of [redisValues, withBatches(redisValues, loadRdbModule)]) {
      harness.store.valueFormat = format;
      expect(harness.run("MEXPORT", ...keys)).toEqual(expected.map(asText));
    }
  });

  it.each([
    ["string", "APPEND K \0"],
    ["long string", "SETRANGE K 70000 y"],
    ["sketch", "PFADD K new"],
    ["dense sketch", "PFADD K n1 n2 n3 n4 n5"],
    ["list", "RPOPLPUSH K K"],
    ["large list", "RPOPLPUSH K K"],
    ["set", "SREM K a"],
    ["large hash", "HSET K 7 other"],
    ["expiring fields", `HPEXPIREAT K ${LATER + 1} FIELDS 1 a`],
    ["zset", "ZINCRBY K 1 a"],
    ["stream", "XDEL K 3-0"],
    ["stream", "XSETID K 9-0"],
    ["stream", "XACK K g 1-0"],
    ["stream", "XCLAIM K g d 0 2-0 JUSTID"],
    ["stream", "XCLAIM K g c 0 2-0 RETRYCOUNT 5"],
    ["stream", "XGROUP SETID K g 0"],
    ["stream", "XGROUP DELCONSUMER K g d"],
    ["json", "JSON.SET K $.a 2"],
    ["suggestions", "FT.SUGADD K abc 0.1 PAYLOAD q"],
    ["filter", "BF.ADD K new"],
  ])("the digest of a %s changes with %s", (key, line) => {
    const harness = newHarness(types);
    fillAllTypes(harness, key);
    const before = digestOf(harness, key).digest;
    run(harness, key, line);
    expect(digestOf(harness, key).digest).not.toBe(before);
  });

  it.each([
    ["sketch", "PFCOUNT K"],
    ["sketch", "PFDEBUG TODENSE K"],
    ["string", `PEXPIREAT K ${LATER}`],
    ["set", "SADD K extra; SREM K extra"],
    ["list", "LPUSH K extra; LPOP K"],
    ["counter", "SET K 42"],
    ["hash", "HSET K n 3"],
    ["stream", "XCLAIM K g c 0 2-0 IDLE 5000 JUSTID"],
  ])("the digest of a %s stays with %s", (key, line) => {
    const harness = newHarness(types);
    fillAllTypes(harness, key);
    const before = digestOf(harness, key).digest;
    run(harness, key, line);
    expect(digestOf(harness, key).digest).toBe(before);
  });

  it.each([
    ["large hash", "HSET K 7 other; HDEL K 8 9000"],
    ["large list", "LPOP K 5000"],
    ["large stream", "XACK K g 2500-0; XTRIM K MAXLEN 1"],
    ["large filter", "BF.ADD K new; DEL K"],
  ])("a %s is digested in steps, as it was before %s", (key, line) => {
    const harness = newHarness(types);
    fillAllTypes(harness, key);
    const before = digestOf(harness, key);
    const steps = KeyDigester.begin(harness.store, 0, fromLatin1(key))!.steps();
    let step = steps.next();
    expect(step.done).toBe(false);
    run(harness, key, line);
    while (!step.done) step = steps.next();
    expect(step.value).toEqual(before);
  });
});

it("MDIGEST of many keys has the same items as MDIGEST of each key", () => {
  const harness = newHarness(true);
  const keys = Array.from({ length: 200 }, (_, index) => `key:${index}`);
  for (const [index, key] of keys.entries()) {
    // The host digests streams, so each ends a call of the kernel.
    if (index % 70 === 69) harness.run("XADD", key, "1-1", "field", key);
    else if (index % 7 !== 0) harness.run("SET", key, key);
  }
  const singly = keys.map((key) => itemsOf(harness, "MDIGEST", key)[0]);
  expect(itemsOf(harness, "MDIGEST", ...keys)).toEqual(singly);
});

it("MDIGEST lets other clients run during a large value", () => {
  const harness = newHarness(true);
  for (let at = 0; at < 300; at++) harness.run("RPUSH", "k", "x".repeat(20_000));
  harness.run("SET", "s", "v");
  const expected = harness.run("MDIGEST", "s", "k", "none");
  const running = harness.begin("MDIGEST", "s", "k", "none");
  let steps = 0;
  while (!running.step()) steps++;
  expect(steps).toBeGreaterThan(4);
  expect(running.reply()).toEqual(expected);
});

it("has the digests that are stored in existing backups", () => {
  const harness = newHarness(true);
  const digests = fillAllTypes(harness).map(
    (key) => `${key}: ${digestOf(harness, key).digest.toString(16)}`,
  );
  expect(digests).toMatchInlineSnapshot(`
    [
      "string: 9ea0d06b892b9dbf",
      "empty: ce7de915a2531f19",
      "counter: f164fca88d7f1a24",
      "expiring: bf71efb8a54c62fe",
      "distant: 8e245bde062f75d9",
      "long string: cd30faa19cfb31fd",
      "sketch: cdcf75a70230b474",
      "dense sketch: 6408605780d86d71",
      "no sketch: e06e905131444da5",
      "list: 70f78cbd16d7a61e",
      "set: 29f9306cf68114c9",
      "integers: 3ca43e4587bd9340",
      "hash: e0a0754230dc49ae",
      "expiring fields: cca8c35012d59a61",
      "zset: 9b3f6f941c58ab7c",
      "large list: ec380e5d2617e466",
      "large hash: f704cb0f63d9365e",
      "large zset: 6abc85798a9a05ff",
      "long element: 3ea7e2fc45df134e",
      "stream: b8c803046742e1ad",
      "released: c2a4f9effbab4690",
      "empty stream: 705e8ab54cc3352d",
      "large stream: 3d83b38c5edac6a9",
      "json: 110406074b3907e4",
      "suggestions: 774823261e06dfc5",
      "filter: d8e403bf46b4f4c0",
      "large filter: 4cd13b9d091c627a",
    ]
  `);
});

it("changes about half of the bits of a digest for each bit of a value", () => {
  const digest = (bytes: Uint8Array) => {
    const builder = new DigestBuilder();
    builder.string(bytes);
    return builder.result.digest;
  };
  const zeros = new Uint8Array(21);
  for (let bit = 0; bit < zeros.length * 8; bit++) {
    const changed = digest(zeros) ^ digest(zeros.with(bit >> 3, 1 << (bit & 7)));
    expect(Math.abs(changed.toString(2).replaceAll("0", "").length - 32)).toBeLessThan(15);
  }
});

it("reports the expiry of the key and of its first field", () => {
  const harness = newHarness(true);
  fillAllTypes(harness);
  const digest = digestOf(harness, "expiring fields");
  expect(digest).toMatchObject({ expiry: 0n, fieldExpiry: LATER });
  expect(digestOf(harness, "distant").expiry).toBe(2n ** 51n);
  expect(isSameKey(digest, { ...digest, expiry: 1n })).toBe(false);
});

it("summarizes a verification, and escapes the names of keys", () => {
  const verification = new Verification();
  verification.skip("no digest", 3);
  expect(verification.note).toBe("; not verified: the file has no digests");
  verification.verified = 1;
  verification.skip("expired");
  expect(verification.note).toBe(
    "; verified 1 key, 4 not verified (3 without a digest, 1 expired)",
  );
  for (let at = 0; at < 22; at++) verification.differs(at, fromLatin1("a\n"), "missing");
  expect(verification.error("failed", "Retry").message).toMatch(
    /^failed: 22 keys differ: "a\\n" \(missing\), "a\\n" in database 1 .* and 2 more\. Retry$/,
  );
});
