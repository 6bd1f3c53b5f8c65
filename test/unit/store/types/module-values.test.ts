/** Tests DUMP and RESTORE of module types, in each encoding of RedisJSON and RediSearch. */
import { expect, it } from "vitest";
import { latin1 } from "../../../../src/base/latin1.ts";
import { sealPayload } from "../../../../src/rdb/payload.ts";
import { RdbOutput } from "../../../../src/rdb/rdb-output.ts";
import { redisValues } from "../../../../src/rdb/redis-values.ts";
import { Harness } from "../harness.ts";

const hex = (text: string) => Buffer.from(text).toString("hex");
const bytesOf = (digits: string) => Buffer.from(digits.replaceAll(" ", ""), "hex");
const sealed = (body: Uint8Array) => sealPayload(new RdbOutput().raw(body), 9);

/** Returns a string item in hexadecimal digits. */
const item = (digits: string) => `05 ${(0x4000 + bytesOf(digits).length).toString(16)} ${digits}`;
const json = (version: number, items: string) =>
  bytesOf(`07 81 45e25238df912c0${version} ${items} 00`);
const cbor = (digits: string) => json(4, item(digits));

function open(types = true): Harness {
  const db = new Harness({ types });
  db.store.valueFormat = redisValues;
  return db;
}

const DOCUMENTS: readonly (readonly [text: string, body: Uint8Array])[] = [
  ['{"b":1.0,"a":"é"}', json(3, item(hex('{"b": 1.0, "a": "\\u00e9"}')))],
  ["17", json(3, "05 c0 11")],
  ["[]", json(2, `${item(hex("[]"))} 0201 ${item("61")} ${item("62")}`)],
  [
    '{"a":[null,true,-1,2.0,"\\n"]}',
    json(
      0,
      "0220 0201 024080 050161 024040 0205 0201 0210 05c001 0208 0281ffffffffffffffff" +
        "0204 040000000000000040 0202 05010a",
    ),
  ],
  ['{"a":[false,true,null],"é":"\\""}', cbor("a2 6161 83f4f5f6 62c3a9 6122")],
  ["[23,24,-1000,18446744073709551615]", cbor("84 17 1818 3903e7 1bffffffffffffffff")],
  ["[1.0,-0.0,100000.0,1.1]", cbor("84 f93c00 f98000 fa47c35000 fb3ff199999999999a")],
  ["[[1,255],[-1],[-2],[65536]]", cbor("84 d8404201ff d84841ff d84d42feff d8464400000100")],
  ["[[0.3],[1.5],[-2.0],[]]", cbor("84 d855449a99993e d85442003e da000100004200c0 d85640")],
];

it.each([true, false])("RESTORE reads every encoding of JSON (standalone: %s)", (types) => {
  const db = open(types);
  db.store.useRingFormat();
  db.setHash("k");
  for (const [text, body] of DOCUMENTS) {
    expect(db.raw("restore", "k", 5000, sealed(body), "replace"), text).toBe("+OK\r\n");
    expect([db.run("json.get", "k"), db.run("ttl", "k")]).toEqual([latin1(Buffer.from(text)), 5]);
  }
});

it("DUMP writes a document as text, which all current modules read", () => {
  const db = open();
  db.run("json.set", "k", "$", "[1.0]");
  expect(db.run("dump", "k")).toBe(latin1(sealed(json(3, `0505 ${hex("[1.0]")}`))));
});

it("suggestions keep their scores and payloads", () => {
  const db = open();
  const dictionary = (version: number, more = "") =>
    sealed(
      bytesOf(`07 81 b6b89eb72a5ed00${version} 0201 0503616200 04000000000000f83f ${more} 00`),
    );
  db.run("ft.sugadd", "added", "ab", 1.5, "payload", "p");
  expect(db.run("dump", "added")).toBe(latin1(dictionary(1, "05027000")));
  db.run("restore", "counted", 0, dictionary(2, "05027000 0209"));
  expect(db.run("dump", "counted")).toBe(db.run("dump", "added"));
  db.run("restore", "plain", 0, dictionary(0));
  expect(db.run("dump", "plain")).toBe(latin1(dictionary(1, "050100")));
});

it.each([
  ["invalid text", json(3, item(hex("{"))), /JSON document is not accepted/],
  ["a later version", json(5, item("00")), /version 5 of ReJSON-RL/],
  ["deep nesting", cbor("81".repeat(10_000)), /128 levels/],
  ["a huge length", cbor("9bffffffffffffffff"), /Bad data format/],
  ["a name that is a number", cbor("a1 01 01"), /not accepted/],
  ["another module", bytesOf("07 81 0102030405060708 00"), /belongs to a module/],
])("RESTORE refuses %s, and keeps the old value", (_, body, error) => {
  const db = open();
  db.run("set", "k", "old");
  expect(db.raw("restore", "k", 0, sealed(body), "replace")).toMatch(error);
  expect(db.run("get", "k")).toBe("old");
});

it("a damaged value is refused, or restored as valid JSON", () => {
  const db = open();
  for (const [, body] of DOCUMENTS) {
    for (let at = 1; at < body.length; at++) {
      expect(db.raw("restore", "cut", 0, sealed(body.subarray(0, at)))).toMatch(/^-ERR Bad data/);
      for (let bit = 1; bit < 256; bit *= 2) {
        const reply = db.raw("restore", "k", 0, sealed(body.with(at, body[at]! ^ bit)), "replace");
        if (reply === "+OK\r\n") JSON.parse(db.run("json.get", "k") as string);
        else expect(reply).toMatch(/^-ERR Bad data format/);
      }
    }
  }
});

it("RESTORE stores no document in ring format 1 or log version 3", () => {
  const payload = sealed(json(3, "05 c0 11"));
  const [ring, strict] = [open(false), open()];
  expect(ring.raw("restore", "k", 0, payload)).toMatch(/no JSON documents until .* format 8/);
  strict.store.logVersion = 3;
  expect(strict.raw("restore", "k", 0, payload)).toBe(
    "-ERR Bad data format: the value belongs to a module of Redis; nothing was changed\r\n",
  );
});
