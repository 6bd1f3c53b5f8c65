/**
 * Tests that adjacent gets are merged into one memcached request, which the server sees and clients
 * do not.
 */
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { Random } from "../../fuzz/random.ts";
import type { RunningNode } from "../helpers/harness.ts";
import { RestartableServer, startBefore } from "../helpers/restartable-server.ts";
import { LineClient } from "./servers.ts";

const ERROR = /^(SERVER_ERROR Storage: [^\r]*\r\n)+$/;

interface Scripted {
  readonly node: RunningNode;
  /** Lines that the server was sent, but "version". */
  readonly seen: string[];
}

/** A node before a server that answers a line as `answer` does. */
async function beforeScripted(
  version: string,
  answer: (line: string, socket: Socket) => string,
): Promise<Scripted> {
  const seen: string[] = [];
  const server = createServer((socket) => {
    socket.on("error", () => {});
    socket.on("data", (data) => {
      for (const line of String(data).split("\r\n").slice(0, -1)) {
        if (line === "version") socket.write(`VERSION ${version}\r\n`);
        else {
          seen.push(line);
          socket.write(answer(line, socket));
        }
      }
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const { port } = server.address() as { port: number };
  const entry = { entry: `127.0.0.1:${port}:1` };
  return { node: await startBefore(entry, 1, "datastore_connections: 1"), seen };
}

const value = (key: string) => `VALUE ${key} 0 1\r\n${key}\r\n`;
/** Keys from n on are missing. */
const found = (line: string) => {
  const keys = line.split(" ").slice(1);
  return `${keys.map((key) => (key < "n" ? value(key) : "")).join("")}END\r\n`;
};
const answers = (...keys: string[]) => keys.map((key) => found(`get ${key}`)).join("");

it("joins pipelined gets into one request without duplicate keys, and answers each get", async () => {
  const { node, seen } = await beforeScripted("1.6.18", found);
  const client = new LineClient(node.port);
  const gets = ["a", "z", "b", "a", "c", "y"].map((key) => `get ${key}\r\n`).join("");
  client.write(`${gets}gets a\r\ngets b\r\nget a b\r\nget x\r\n`);
  const expected = `${answers("a", "z", "b", "a", "c", "y", "a", "b")}${found("get a b")}END\r\n`;
  expect(await client.until((got) => got.length >= expected.length)).toBe(expected);
  expect(seen).toEqual(["get a z b", "get a c y", "gets a b", "get a b", "get x"]);
});

it("answers the joined gets that precede an error, and returns the error to the rest", async () => {
  const error = "SERVER_ERROR out of memory writing get response\r\n";
  const { node } = await beforeScripted("1.6.18", () => `${value("b")}${error}`);
  const client = new LineClient(node.port);
  client.write("get z\r\nget b\r\nget c\r\nget d\r\nget b\r\nget e\r\n");
  const expected = `${answers("z", "b")}${error}${error}${answers("b")}${error}`;
  expect(await client.until((got) => got.length >= expected.length)).toBe(expected);
});

it("closes a client with a partial reply when the backend is lost, and returns an error to the others", async () => {
  const { node } = await beforeScripted("1.6.18", (line, socket) => {
    if (line !== "get a b c") return "";
    socket.end(`${value("a")}VALUE b 0 100\r\nxyz`);
    return "";
  });
  const [torn, other] = [new LineClient(node.port), new LineClient(node.port)];
  other.write("get d\r\nget e\r\n");
  torn.write("get a\r\nget b\r\nget c\r\n");
  expect(await torn.until(() => false)).toBe(`${answers("a")}VALUE b 0 100\r\nxyz`);
  const got = await other.until((all) => all.split("\r\n").length === 3);
  expect(got).toMatch(ERROR);
  expect(other.isClosed).toBe(false);
});

it("stops joining gets if the backend returns keys in another order", async () => {
  const { node, seen } = await beforeScripted("1.6.18", (line) =>
    found(
      line
        .split(" ")
        .toSpliced(1, 9, ...line.split(" ").slice(1).toReversed())
        .join(" "),
    ),
  );
  const client = new LineClient(node.port);
  client.write("get a\r\nget b\r\n");
  await client.until((got) => ERROR.test(got.replace(/^END\r\n/, "")) || client.isClosed);
  expect(seen).toEqual(["get a b"]);
  const again = new LineClient(node.port);
  let got = "SERVER_ERROR";
  while (got.includes("SERVER_ERROR")) {
    again.write("get a\r\nget b\r\n");
    got = await again.until((all) => all.match(/(END|_ERROR[^\r]*)\r\n/g)?.length === 2);
  }
  expect(got).toBe(answers("a", "b"));
  expect(seen.slice(1)).toEqual(["get a", "get b"]);
});

it("does not join gets if the backend is not memcached", async () => {
  const { node, seen } = await beforeScripted("0.5.0", found);
  const client = new LineClient(node.port);
  client.write("get a\r\nget b\r\n");
  expect(await client.until((got) => got.length >= answers("a", "b").length)).toBe(
    answers("a", "b"),
  );
  expect(seen).toEqual(["get a", "get b"]);
});

it("answers long pipelines of gets as memcached does, however they are split", async (context) => {
  const server = await RestartableServer.memcached(context);
  const node = await startBefore(server, 1);
  const random = new Random(3);
  const filling = new LineClient(server.port);
  for (let key = 0; key < 300; key += 1 + random.below(2)) {
    const length = random.pick([0, 5, 300, 5000]);
    filling.write(
      `set key${key} ${key} 0 ${length} noreply\r\n${"END\r\n".repeat(length / 5)}\r\n`,
    );
  }
  await filling.ask("");
  for (let round = 0; round < 10; round++) {
    const gets = Array.from({ length: 400 }, () => {
      const command = random.oneIn(20) ? random.pick(["gets", "gat 0", "get key0"]) : "get";
      return `${command} key${random.below(300)}\r\n`;
    }).join("");
    const [theirs, ours] = [new LineClient(server.port), new LineClient(node.port)];
    const cut = random.below(gets.length);
    ours.write(gets.slice(0, cut));
    await new Promise((resolve) => setImmediate(resolve));
    ours.write(gets.slice(cut));
    const got = await ours.ask("");
    expect(got === (await theirs.ask(gets))).toBe(true);
  }
});
