/**
 * Compares with memcached what remains after a value does not fit. Also tests that binary protocol
 * clients get an immediate error.
 */
import { once } from "node:events";
import { connect } from "node:net";
import { describe, expect, it, type TestContext } from "vitest";
import { serveBefore } from "../helpers/in-process.ts";
import { startMemcached } from "../helpers/other-servers.ts";
import { RestartableServer, startBefore } from "../helpers/restartable-server.ts";
import { LineClient, serveMemcached } from "./servers.ts";

const MIB = 1024 * 1024;
const LARGE = "x".repeat(MIB + 1);
const WITH_VALUE = `${LARGE.length}\r\n${LARGE}\r\n`;
const QUIET = `${LARGE.length} noreply\r\n${LARGE}\r\n`;

/** Each in front of a value of more than 1 MiB, or whole. */
const STORES = [
  ...["set", "add", "replace", "append", "prepend"].map((name) => `${name} k 0 0 ${WITH_VALUE}`),
  ...[`set k 0 0 ${QUIET}`, `add k 0 0 ${QUIET}`],
  `cas k 0 0 ${LARGE.length} 1\r\n${LARGE}\r\n`,
  `ms k ${WITH_VALUE}`,
  ...["ME", "MA", "C1", "q", "Z", "MQ", "Cx", "Oabc k"].map(
    (flags) => `ms k ${LARGE.length} ${flags}\r\n${LARGE}\r\n`,
  ),
  `ms a2V5 ${LARGE.length} b\r\n${LARGE}\r\n`,
  // Lines in error of clients that want no answers.
  ...["set k 0 0 -1 noreply\r\n", "incr k x noreply\r\n", "touch k x noreply\r\n"],
];

async function compare(theirs: LineClient, ours: LineClient): Promise<void> {
  for (const store of STORES) {
    const answers = await Promise.all(
      [theirs, ours].map(async (client) => {
        await client.ask("set k 0 0 3\r\nold\r\nset key 0 0 3\r\nold\r\n");
        return [await client.ask(store), await client.ask("get k key\r\n")];
      }),
    );
    expect([store.slice(0, 40), answers[1]]).toEqual([store.slice(0, 40), answers[0]]);
  }
}

describe("a value that is too large removes the old value where memcached does", () => {
  const startTheirs = async (context: TestContext) =>
    new LineClient(await startMemcached(context, ["-U", "0"]));

  it("on a node with embedded storage", async (context) => {
    const node = await serveMemcached(["--proto-max-bulk-len", "1mb"]);
    await compare(await startTheirs(context), new LineClient(node.memcachedPort));
  });

  it("with a backend that would accept the value", async (context) => {
    const behind = await RestartableServer.memcached(context, undefined, "-I", "8m");
    const node = await startBefore(behind, 1, "proto_max_bulk_len: 1mb");
    await compare(await startTheirs(context), new LineClient(node.port));
  });
});

it("a set that runs out of memory removes the old value", async () => {
  const node = await serveMemcached(["--maxmemory", "2mb"]);
  const client = new LineClient(node.memcachedPort);
  const value = "x".repeat(100_000);
  for (const name of ["a", "b", "c"]) await client.ask(`set ${name} 0 0 3\r\nold\r\n`);
  for (let i = 0; ; i++) {
    const answer = await client.ask(`set fill${i} 0 0 ${value.length}\r\n${value}\r\n`);
    if (answer !== "STORED\r\n") break;
  }
  const refused = "SERVER_ERROR out of memory storing object\r\n";
  const block = `${value.length}\r\n${value}\r\n`;
  for (const store of [`set a 0 0 ${block}`, `add b 0 0 ${block}`, `ms c ${block}`]) {
    expect(await client.ask(store)).toMatch(
      store.startsWith("add") ? /^NOT_STORED|^SERVER/ : refused,
    );
  }
  expect(await client.ask("get a b c\r\n")).toBe("VALUE b 0 3\r\nold\r\nEND\r\n");
});

/**
 * A request of the binary protocol, as clients begin: an opcode, a key, and the number that its
 * answer brings back.
 */
function binaryRequest(opcode: number, key: string, opaque: number): Buffer {
  const header = Buffer.alloc(24);
  header[0] = 0x80;
  header[1] = opcode;
  header.writeUInt16BE(key.length, 2);
  header.writeUInt32BE(key.length, 8);
  header.writeUInt32BE(opaque, 12);
  return Buffer.concat([header, Buffer.from(key)]);
}

describe("a client of the binary protocol gets a binary error that names the text protocol", () => {
  const ask = async (port: number, request: Buffer, cut: number): Promise<Buffer> => {
    const socket = connect({ port, host: "127.0.0.1", noDelay: true });
    const parts: Buffer[] = [];
    socket.on("data", (bytes) => parts.push(bytes));
    socket.write(request.subarray(0, cut));
    await new Promise((resolve) => setTimeout(resolve, cut === 0 ? 0 : 20));
    socket.write(request.subarray(cut));
    await once(socket, "close");
    return Buffer.concat(parts);
  };

  it.for([
    ["on a node with embedded storage", false],
    ["on a node with a backend", true],
  ] as const)("%s", async ([, isBefore], context) => {
    const port = isBefore
      ? (await serveBefore(await RestartableServer.memcached(context), 1)).port
      : (await serveMemcached()).memcachedPort;
    // A key of ten bytes has a line feed in the header.
    for (const [key, cut] of [
      ["key", 0],
      ["ten--bytes", 0],
      ["key", 5],
    ] as const) {
      const answer = await ask(port, binaryRequest(0, key, 0xabcdef01), cut);
      expect([answer[0], answer[1], answer.readUInt16BE(6)]).toEqual([0x81, 0, 0x81]);
      expect(answer.readUInt32BE(12)).toBe(0xabcdef01);
      expect(answer.length).toBe(24 + answer.readUInt32BE(8));
      expect(answer.subarray(24).toString()).toContain("text protocol");
    }
  });
});
