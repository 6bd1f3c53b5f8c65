// Reads large values back while other clients reuse the buffers that they have passed through. Under
// test, the pool overwrites each buffer that it takes back, so a buffer returned too early shows.

import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { processBuffers } from "../../../src/runtime/node/process-buffers.ts";
import { SEED } from "../../seed.ts";
import { unfriendlyBytes, unfriendlyKey, unfriendlySize } from "../../unfriendly-data.ts";
import { startInProcess } from "../cluster/in-process.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { places } from "../helpers/cluster-harness.ts";
import { serveHere } from "../helpers/in-process.ts";
import { until } from "../helpers/until.ts";

/** The ranges of sizes. They lie on both sides of the limits at which values take another path. */
const SIZES = [
  [16_000, 33_000],
  [60_000, 132_000],
  [190_000, 270_000],
  [500_000, 800_000],
  [1_040_000, 1_500_000],
] as const;
const LONGEST_BYTES = SIZES.at(-1)![1];
/** The number of reads of the longest value that exceed the buffers of a socket. */
const UNREAD = 6;

type Word = string | Buffer;
const bulk = (word: Word) =>
  Buffer.concat([Buffer.from(`$${word.length}\r\n`), Buffer.from(word), Buffer.from("\r\n")]);
const array = (...words: Word[]) =>
  Buffer.concat([Buffer.from(`*${words.length}\r\n`), ...words.map(bulk)]);

/** A client that reads nothing from its socket until it expects a reply. */
class Client {
  readonly #socket: Socket;

  constructor({ port }: { port: number }) {
    this.#socket = connect({ host: "127.0.0.1", port, noDelay: true });
    onTestFinished(() => void this.#socket.destroy());
  }

  send(...words: Word[]): this {
    this.#socket.write(array(...words));
    return this;
  }

  async expect(reply: Word): Promise<void> {
    const wanted = Buffer.from(reply);
    for (let at = 0; at < wanted.length;) {
      const length = Math.min(this.#socket.readableLength, wanted.length - at);
      const bytes: Buffer | null = this.#socket.read(length);
      if (bytes === null) await once(this.#socket, "readable");
      else if (bytes.equals(wanted.subarray(at, at + length))) at += length;
      else expect.fail(`wrong reply from byte ${at} on: ${bytes.toString("latin1", 0, 80)}`);
    }
  }
}

const keysOf = (writer: number) =>
  SIZES.map(([min, max], at) => {
    const key = unfriendlyKey(`{${writer}}${at}`);
    return { key, value: unfriendlyBytes(key, unfriendlySize(SEED + key, min, max)) };
  });

async function write(client: Client, writer: number): Promise<void> {
  // The pipeline makes long commands start and end in the middle of a chunk.
  for (const { key, value } of keysOf(writer)) client.send("SET", key, value, "EX", "1000");
  await client.expect("+OK\r\n".repeat(SIZES.length));
  const [first, second] = [
    unfriendlyBytes(writer + 100, 300_000),
    unfriendlyBytes(writer + 200, 1_100_000),
  ];
  await client.send("HSET", `hash${writer}`, "a", first, "b", second).expect(":2\r\n");
  await client.send("HMGET", `hash${writer}`, "a", "b").expect(array(first, second));
  await client.send("HGET", `hash${writer}`, "b").expect(bulk(second));
  await client.send("RPUSH", `list${writer}`, second).expect(":1\r\n");
  await client.send("LPOP", `list${writer}`).expect(bulk(second));
}

async function readAll(client: Client, writers: number): Promise<void> {
  const keys = Array.from({ length: writers }, (_, writer) => keysOf(writer)).flat();
  for (const { key } of keys) client.send("GET", key);
  for (const { value } of keys) await client.expect(bulk(value));
}

/** Has one client write at each node, while another client of each node does not read its replies. */
async function writeBesideSlowReaders(nodes: readonly { port: number }[]): Promise<void> {
  const value = unfriendlyBytes(1000, LONGEST_BYTES);
  await new Client(nodes[0]!).send("SET", "unread", value).expect("+OK\r\n");
  const slow = nodes.map((node) => new Client(node));
  for (const client of slow) for (let i = 0; i < UNREAD; i++) client.send("GET", "unread");
  await Promise.all(nodes.map((node, writer) => write(new Client(node), writer)));
  const subscriber = new Client(nodes.at(-1)!).send("SUBSCRIBE", "news");
  await subscriber.expect("*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n");
  const publisher = new Client(nodes[0]!);
  for (const { value } of keysOf(50)) publisher.send("PUBLISH", "news", value);
  await Promise.all(nodes.map((node) => readAll(new Client(node), nodes.length)));
  expect(processBuffers().freeBytes).toBeGreaterThan(0);
  for (const { value } of keysOf(50)) await subscriber.expect(array("message", "news", value));
  for (const client of slow) for (let i = 0; i < UNREAD; i++) await client.expect(bulk(value));
}

it("a standalone node returns large values to fast and slow clients, and after a restart", async () => {
  const flags = ["--data", testDirectory()];
  const node = await serveHere({ flags });
  await writeBesideSlowReaders([node, node]);
  await until(
    () => processBuffers().freeBytes === 0,
    () => "the idle node still has its buffers",
  );
  await node.stop();
  await readAll(new Client(await serveHere({ flags })), 2);
});

it.each([
  ["strict members", ["--strict", "all"], false],
  ["ring members", ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"], true],
])(
  "%s return large values to fast and slow clients, and after a restart",
  async (_, flags, isEncrypted) => {
    const folder = testDirectory();
    const flagsOf = (member: number) => ["--data", join(folder, String(member))];
    const secretOf = () =>
      isEncrypted ? "a secret that is long enough for a test cluster" : undefined;
    const cluster = await startInProcess({ places: places(3), flags, flagsOf, secretOf });
    await cluster.ready();
    const { members } = cluster;
    await writeBesideSlowReaders(members);
    await cluster.stop();
    await Promise.all(members.map((member) => member.start()));
    await cluster.ready();
    await readAll(new Client(members[1]!), members.length);
  },
);
