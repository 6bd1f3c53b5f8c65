import { randomBytes } from "node:crypto";
import { crc32 } from "node:zlib";
import { expect, it } from "vitest";
import { EnvelopeSealer } from "../../../../../src/runtime/node/bucket/envelope-sealer.ts";

const KEY = "0123456789abcdef0123456789abcdef";
const NAME = "log/1";
const TEXT = Buffer.from("ringlet ".repeat(20));
const sealerOf = (key?: string) => new EnvelopeSealer("s3://shop", key);
const codeOf = (opened: Promise<unknown>) => opened.then(() => "opened").catch(({ code }) => code);

/** Changes an object, and gives it a valid checksum for `name`. */
function rewritten(sealed: Uint8Array, change: (copy: Buffer) => void, name = NAME): Buffer {
  const copy = Buffer.from(sealed);
  change(copy);
  copy.writeUInt32LE(crc32(copy.subarray(0, -4), crc32(name)), copy.length - 4);
  return copy;
}

it.for([undefined, KEY])("opens what it has sealed, with the key %s", async (key) => {
  const sealer = sealerOf(key);
  const large = Buffer.alloc(5_000_000, randomBytes(999));
  for (const parts of [[], [TEXT], [randomBytes(40_000)], [TEXT, Buffer.alloc(0), large]]) {
    const all = Buffer.concat(parts);
    const fixed = await sealer.sealUncompressed(NAME, all);
    expect(fixed.length).toBe(all.length + (key ? 62 : 14));
    const packed = await sealer.seal(NAME, parts);
    expect(packed.length).toBeLessThanOrEqual(parts.includes(TEXT) ? all.length : fixed.length);
    for (const each of [fixed, packed])
      expect(all.equals(await sealer.open(NAME, each))).toBe(true);
  }
});

it.for([undefined, KEY])("detects every change and a wrong name, with the key %s", async (key) => {
  const sealer = sealerOf(key);
  const sealed = await sealer.seal(NAME, [TEXT]);
  const codes = new Set([await codeOf(sealer.open("log/2", sealed))]);
  for (let at = 0; at < sealed.length; at++) {
    codes.add(await codeOf(sealer.open(NAME, sealed.with(at, sealed[at] ^ 2))));
    codes.add(await codeOf(sealer.open(NAME, sealed.slice(0, at))));
  }
  expect([...codes]).toEqual(["BUCKET_DAMAGED"]);
});

it("hides the contents, and authenticates them and the name", async () => {
  const sealer = sealerOf(KEY);
  const sealed = await sealer.sealUncompressed(NAME, TEXT);
  expect(Buffer.from(sealed).includes("ringlet")).toBe(false);
  expect(await sealer.sealUncompressed(NAME, TEXT)).not.toEqual(sealed);
  const changed = rewritten(sealed, (copy) => copy[50]++);
  await expect(sealer.open(NAME, changed)).rejects.toThrow("fails authentication");
  const renamed = rewritten(sealed, () => {}, "log/2");
  await expect(sealer.open("log/2", renamed)).rejects.toThrow("fails authentication");
});

it.for([
  [KEY, `${KEY}x`, "another key"],
  [KEY, undefined, "no bucket key is set"],
  [undefined, KEY, "is not encrypted"],
])("refuses an object with the key %s, given %s", async ([written, given, text]) => {
  const opened = sealerOf(given).open(NAME, await sealerOf(written).seal(NAME, [TEXT]));
  const message = expect.stringContaining(text!);
  await expect(opened).rejects.toMatchObject({ code: "BUCKET_KEY", message });
});

it("refuses a newer format, and contents of another length than the header states", async () => {
  const sealer = sealerOf();
  const sealed = await sealer.seal(NAME, [Buffer.alloc(1_000_000)]);
  const open = (change: (copy: Buffer) => void) =>
    codeOf(sealer.open(NAME, rewritten(sealed, change)));
  expect(await open((copy) => copy[4]++)).toBe("BUCKET_NEWER");
  for (const length of [0, 100, 999_999, 1_000_001, 2 ** 32 - 1]) {
    expect(await open((copy) => copy.writeUInt32LE(length, 6))).toBe("BUCKET_DAMAGED");
  }
});

it("refuses contents above the limit before it copies them", async () => {
  const parts = new Array(2001).fill(new Uint8Array(1024 * 1024));
  expect(await codeOf(sealerOf().seal(NAME, parts))).toBe("BUCKET_TOO_LARGE");
});

it.for([
  [undefined, "UkxCSwEBoAAAAB+LCAAAAAAABAMrysxLz0ktUSgapDQADNXOuqAAAABofX5t"],
  [
    KEY,
    "UkxCSwEDoAAAAOiOSaBBz6qqXFxE13Q6mEdV640atZCK1SBidUHe7vJUyJ0eGEko8nFDgC9QlQthLTl3WYsi2K5N4kw7fhQxtZDnmWGqhXeBBGsxmIAOdj95v43o",
  ],
])("opens a stored object of version 1, with the key %s", async ([key, stored]) => {
  expect(TEXT.equals(await sealerOf(key).open(NAME, Buffer.from(stored!, "base64")))).toBe(true);
});
