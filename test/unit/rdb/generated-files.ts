// Generates RDB files with every encoding of strings, lists, sets, hashes and sorted sets.
import { MemoryFile } from "../../../src/backup/rdb/memory-file.ts";
import { ListpackWriter } from "../../../src/rdb/listpack-writer.ts";
import { RdbOutput } from "../../../src/rdb/rdb-output.ts";
import { TYPE } from "../../../src/rdb/value-types.ts";

export const NOW = 1_700_000_000_000;

type Item = Uint8Array | bigint;

const below = (limit: number): number => Math.floor(Math.random() * limit);
export const pick = <T>(choices: readonly T[]): T => choices[below(choices.length)]!;
const several = <T>(count: number, make: () => T): T[] => Array.from({ length: count }, make);

const integer = (): bigint =>
  BigInt.asIntN(pick([4, 8, 13, 16, 24, 32, 64]), BigInt(below(2 ** 53)) * 2049n);

function text(length = pick([0, 1, 5, 20, 63, 64, 200, 4095, 4096].slice(0, pick([5, 5, 5, 9])))) {
  // A short period makes the text compressible, with references that overlap their target.
  const period = Buffer.from(several(pick([1, 3, 16, 40, 300]), () => below(256)));
  return new Uint8Array(Buffer.alloc(length, period));
}

const item = (): Item => (below(3) === 0 ? integer() : text());
const SCORES = ["1.5", "-0.25", "1e+30", "3.3e-07", "inf", "-inf", "1e+300", "-0"];
const score = (): Item => (below(2) === 0 ? integer() : Buffer.from(pick(SCORES)));

function listpack(items: readonly Item[]): Uint8Array {
  const writer = new ListpackWriter();
  for (const one of items) typeof one === "bigint" ? writer.number(one) : writer.string(one);
  return writer.done();
}

const littleEndian = (value: bigint, bytes: number): Buffer =>
  Buffer.from(BigInt64Array.of(value).buffer).subarray(0, bytes);

function ziplistItem(one: Item): Buffer {
  if (typeof one !== "bigint") {
    const { length } = one;
    const long = [0x80, 0, 0, length >> 8, length];
    const head = length < 64 ? [length] : pick([[0x40 | (length >> 8), length], long]);
    return Buffer.concat([Uint8Array.from(head), one]);
  }
  if (one >= 0n && one <= 12n) return Buffer.of(0xf1 + Number(one));
  const widths = [1, 2, 3, 4, 8].filter((bytes) => BigInt.asIntN(8 * bytes, one) === one);
  const bytes = pick(widths);
  const first = { 1: 0xfe, 2: 0xc0, 3: 0xf0, 4: 0xd0, 8: 0xe0 }[bytes]!;
  return Buffer.concat([Buffer.of(first), littleEndian(one, bytes)]);
}

function ziplist(items: readonly Item[]): Uint8Array {
  const previous = () => pick([Buffer.of(7), Buffer.of(0xfe, 1, 2, 0, 0)]);
  const entries = items.flatMap((one) => [previous(), ziplistItem(one)]);
  const pack = Buffer.concat([Buffer.alloc(10), ...entries, Buffer.of(0xff)]);
  pack.writeUInt32LE(pack.length);
  return pack;
}

function intset(count: number): Uint8Array {
  const bytes = pick([2, 4, 8]);
  const head = Buffer.from(Uint32Array.of(bytes, count).buffer);
  return Buffer.concat([head, ...several(count, () => littleEndian(integer(), bytes))]);
}

function writeString(output: RdbOutput, one: Item = item()): void {
  if (typeof one !== "bigint") output.string(one);
  else {
    const width = below(3);
    output.u8(0xc0 + width).raw(littleEndian(one, 1 << width));
  }
}

type WriteValue = (output: RdbOutput, count: number) => unknown;

const each =
  (write: (output: RdbOutput) => unknown): WriteValue =>
  (output, count) => {
    output.length(count);
    several(count, () => write(output));
  };
const packOf =
  (pack: typeof listpack, ...makers: (() => Item)[]): WriteValue =>
  (output, count) =>
    output.string(pack(several(count, () => makers.map((make) => make())).flat()));

const VALUES: readonly (readonly [type: number, write: WriteValue])[] = [
  [TYPE.string, (output) => writeString(output)],
  [TYPE.list, each(writeString)],
  [TYPE.set, each(writeString)],
  [TYPE.hash, each((output) => several(2, () => writeString(output)))],
  [
    TYPE.zset,
    each((output) => {
      writeString(output);
      output.f64(pick([Math.random() * 10 ** (below(80) - 40), below(99), -Infinity, -0]));
    }),
  ],
  [TYPE.zsetText, each((output) => output.string(text()).string(Buffer.from("2.5")))],
  [TYPE.listZiplist, packOf(ziplist, item)],
  [TYPE.hashZiplist, packOf(ziplist, item, item)],
  [TYPE.zsetZiplist, packOf(ziplist, item, score)],
  [TYPE.setListpack, packOf(listpack, item)],
  [TYPE.hashListpack, packOf(listpack, item, item)],
  [TYPE.zsetListpack, packOf(listpack, item, score)],
  [TYPE.setIntegers, (output, count) => output.string(intset(count))],
  [TYPE.listOfZiplists, each((output) => packOf(ziplist, item)(output, below(4)))],
  [
    TYPE.listOfListpacks,
    each((output) =>
      below(4) === 0
        ? output.length(1).string(text())
        : packOf(listpack, item)(output.length(2), below(4)),
    ),
  ],
];

/** Returns a file without a checksum. `counts` are the possible sizes of its collections. */
export function generatedFile(keys: number, counts: readonly number[]): Uint8Array {
  const output = new RdbOutput().raw(Buffer.from("REDIS0011"));
  for (let index = 0; index < keys; index++) {
    if (below(8) === 0) output.u8(254).length(below(3));
    if (below(3) === 0) output.u8(252).u64(BigInt(NOW + pick([-1, 0, 1, 2 ** 48])));
    else if (below(9) === 0) output.u8(253).raw(littleEndian(BigInt(NOW / 1000 + below(2)), 4));
    if (below(9) === 0) output.u8(248).length(below(99_999));
    else if (below(8) === 0) output.u8(249).u8(below(256));
    const [type, write] = pick(VALUES);
    output
      .u8(type)
      .string(Buffer.from(pick([`k${index}`, `a{${below(9)}}${index}`, `{}${index}`])));
    write(output, pick(counts));
  }
  return output.u8(255).u64(0n).done().slice();
}

export function fileOf(bytes: Uint8Array): MemoryFile {
  const file = new MemoryFile("generated");
  file.append(bytes);
  return file;
}

/** Changes a byte, makes a length lie, or cuts the file off. */
export function damaged(file: Uint8Array): Uint8Array {
  const at = 9 + below(file.length - 9);
  const lie = pick([
    [file[at]! + pick([-1, 1])],
    [below(256)],
    [pick([0, 0x3f, 0x7f, 0xc3, 0xf0, 0xfe, 0xff])],
    [0x80, pick([0, 0x7f, 0xff]), 0xff, 0xff, 0xff],
    [0x81, ...several(8, () => 0xff)],
  ]);
  if (below(10) === 0) return file.slice(0, at);
  return Buffer.concat([file.subarray(0, at), Uint8Array.from(lie), file.subarray(at + 1)]);
}
