// Commands on Bloom filters, whose replies from Redis 8.8 with RedisBloom are in
// test/fixtures/bloom-replies.json. To record them again, write record() of that server to the file.
import { createHash } from "node:crypto";
import { RawClient } from "../differential/raw-client.ts";

type Command = readonly string[];

const lines = (...texts: string[]): Command[] => texts.map((text) => text.split(" "));

/** Items of all lengths up to a few words, with bytes above 127. */
export const items = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`.padEnd(i % 23, "\xe9"));

/** Stands for BF.SCANDUMP with all iterators. */
const ALL_CHUNKS = ["chunks"];

const fill = (count: number): Command[] => [
  ["BF.MADD", "f", "", ...items("in", count)],
  ["BF.MEXISTS", "f", ...items("in", count), ...items("out", count)],
  ...lines("BF.INFO f", "BF.CARD f", "BF.DEBUG f"),
  ALL_CHUNKS,
];

/** Returns the command that loads an empty filter of 512 bits, as early versions created them. */
function loadOld(flags: number, exponent: number, hashes = 7): Command {
  const chunk = Buffer.alloc(73);
  const words = { 8: 1, 12: flags, 16: 2, 20: 64, 28: 512, 60: hashes, 64: 53 };
  for (const [at, word] of Object.entries(words)) chunk.writeUInt32LE(word, Number(at));
  chunk.writeDoubleLE(0.01, 44);
  chunk.writeDoubleLE(9.585058377367444, 52);
  chunk[72] = exponent;
  return ["BF.LOADCHUNK", "f", "1", chunk.toString("latin1")];
}

const EVERY_COMMAND = lines(
  ...["BF.EXISTS f a", "BF.MEXISTS f a b", "BF.CARD f", "BF.INFO f", "BF.DEBUG f"],
  ...["BF.SCANDUMP f 0", "BF.LOADCHUNK f 2 x", "BF.INSERT f NOCREATE ITEMS a", "BF.ADD f a"],
  ...["BF.MADD f a b b", "BF.RESERVE f 0.1 10", "BF.EXISTS f a", "TYPE f"],
);

export const SCENARIOS: Record<string, Command[]> = {
  "a missing key": [...EVERY_COMMAND, ...lines("GET f", "HLEN f", "OBJECT ENCODING f")],
  "a string": [...lines("SET f x"), ...EVERY_COMMAND],
  "a hash": [...lines("HSET f x y"), ...EVERY_COMMAND],
  "the default parameters": fill(7000),
  "a sparse filter": [...lines("BF.RESERVE f 0.0001 100000"), ...fill(10)],
  "many layers": [...lines("BF.RESERVE f 1e-300 1 EXPANSION 1"), ...fill(100).slice(0, 4)],
  "a high error rate": [...lines("bf.reserve f 0.9 7 expansion 5"), ...fill(300)],
  "a full filter": [
    ...lines("BF.RESERVE f 0.001 8 NONSCALING"),
    ...fill(120),
    ...lines("BF.ADD f more", "BF.INSERT f ITEMS in1 more in2", "BF.INFO f EXPANSION"),
  ],
  "32-bit hashes and rounded sizes": [loadOld(0, 9), ...fill(500)],
  "64-bit hashes and rounded sizes": [loadOld(4, 9), ...fill(500)],
  "32-bit hashes and exact sizes": [loadOld(1, 0), ...fill(500)],
  "invalid chunks": [
    ...[loadOld(16, 0), loadOld(5, 10), loadOld(5, 0, 8), ...lines("BF.LOADCHUNK f 1 x")],
    loadOld(5, 0),
    ...["x a", "0 a", "1 a", "1 abc", "66 a", "66 abc", "65 abc", "4 xyz"].flatMap((rest) =>
      lines(`BF.LOADCHUNK f ${rest}`),
    ),
    ...["x", "-1", "60", "65"].flatMap((iterator) => lines(`BF.SCANDUMP f ${iterator}`)),
    ALL_CHUNKS,
  ],
  "the options of BF.RESERVE": [
    ...["x 1", "0 1", "1 1", "nan 1", "0.1 x", "0.1 0", "0.1 1073741825", "0.1 1 EXPANSION"],
    ...["0.1 1 EXPANSION x", "0.1 1 EXPANSION -1", "0.1 1 EXPANSION 32769", "0.1 1 a b c d"],
    ...["0.1 1 EXPANSION 2 NONSCALING", "0.1 1 EXPANSION 0"],
  ].flatMap((rest) => lines(`BF.RESERVE f ${rest}`)),
  "the options of BF.INSERT and BF.INFO": [
    ...[
      ...["ERROR 2 ITEMS a", "CAPACITY 0 ITEMS a", "EXPANSION x ITEMS a", "x ITEMS a"],
      ...["NOCREATE ITEMS", "NOCREATE ERROR", "CAPACITY 5", "error 0.02 cap 2 exp 3 items a b c"],
      "NONSCALING CAPACITY 1 ITEMS ITEMS",
    ].flatMap((rest) => lines(`BF.INSERT f ${rest}`)),
    ...["CAPACITY", "size", "Filters", "ITEMS", "EXPANSION", "x", "size items"].flatMap((rest) =>
      lines(`BF.INFO f ${rest}`),
    ),
  ],
};

/** Returns the replies of a server to each scenario in both protocols. Long ones become digests. */
export async function record(port: number): Promise<Record<string, string[]>> {
  const client = await RawClient.connect({ host: "127.0.0.1", port, noDelay: true });
  const ask = async (command: Command) => (await client.send([command]))[0]!;
  const chunksFrom = async (iterator: string): Promise<string> => {
    const reply = await ask(["BF.SCANDUMP", "f", iterator]);
    const next = /^\*2\r\n:([1-9]\d*)/.exec(reply)?.[1];
    return next === undefined ? reply : reply + (await chunksFrom(next));
  };
  const recorded: Record<string, string[]> = {};
  for (const protocol of ["2", "3"]) {
    for (const [name, commands] of Object.entries(SCENARIOS)) {
      await client.send(lines(`HELLO ${protocol}`, "DEL f"));
      const replies: string[] = [];
      for (const command of commands) {
        const reply = await (command === ALL_CHUNKS ? chunksFrom("0") : ask(command));
        replies.push(reply.length < 150 ? reply : createHash("sha1").update(reply).digest("hex"));
      }
      recorded[`${name} in RESP${protocol}`] = replies;
    }
  }
  client.close();
  return recorded;
}
