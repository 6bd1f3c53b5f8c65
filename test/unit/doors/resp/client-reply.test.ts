// Tests CLIENT REPLY on the fast paths, and the output that a connection holds for one write.
import { describe, expect, it } from "vitest";
import { fromLatin1, latin1 } from "../../../../src/base/latin1.ts";
import { HeldOutput } from "../../../../src/doors/resp/held-output.ts";
import { SkippedReplies } from "../../../../src/doors/resp/skipped-replies.ts";
import { breadth } from "../../../breadth.ts";
import { TestNode, TestRuntime } from "../../server/node-under-test.ts";
import { encodeRequest } from "../../store/harness.ts";
import { RandomSource } from "../../store/random-source.ts";

const requests = (text: string) =>
  text
    .split(", ")
    .map((line) => encodeRequest(line.split(" ")))
    .join("");

describe("CLIENT REPLY", () => {
  it("discards the right replies of random pipelines, however they are split", () => {
    const node = new TestNode();
    const random = new RandomSource(1);
    const modes = ["CLIENT REPLY SKIP", "client reply skip", "CLIENT REPLY OFF", "CLIENT REPLY ON"];
    for (let run = 0; run < breadth(200, 2000); run++) {
      const client = node.connect();
      client.run("SET", "n", 0);
      let [input, expected, mode, count] = ["", "", "on", 0];
      for (let step = 0; step < 40; step++) {
        const line = random.pick([...modes, "INCR n", "INCR n", "MGET n none", "GET", "PING"]);
        input += random.below(4) === 0 ? `${line}\r\n` : requests(line);
        const wanted = /reply (.*)/i.exec(line)?.[1]?.toLowerCase();
        if (line === "INCR n") count++;
        const reply = {
          "INCR n": `:${count}\r\n`,
          "MGET n none": `*2\r\n$${`${count}`.length}\r\n${count}\r\n$-1\r\n`,
          GET: "-ERR wrong number of arguments for 'get' command\r\n",
          PING: "+PONG\r\n",
          "CLIENT REPLY ON": "+OK\r\n",
        }[line];
        if (mode === "on" || wanted === "on") expected += reply ?? "";
        if (mode !== "off" || wanted === "on") mode = wanted ?? "on";
      }
      for (let at = 0; at < input.length;) {
        const length = 1 + random.below(random.pick([30, 300, 3000]));
        client.sendBytes(input.slice(at, at + length));
        at += length;
      }
      expect(client.take(), input).toBe(expected);
      client.hangUp();
    }
  });

  it.each([
    requests("CLIENT REPLY OFF") + requests("INCR n").repeat(100),
    requests("CLIENT REPLY SKIP, INCR n").repeat(100),
  ])("leaves the commands to the kernel, and sends one write (%#)", (input) => {
    const node = new TestNode();
    const client = node.connect();
    const { statistics } = node.served.dispatcher;
    const before = statistics.kernelCommands;
    client.sendBytes(requests("PING") + input + requests("CLIENT REPLY ON, GET n"));
    expect(client.take()).toBe("+PONG\r\n+OK\r\n$3\r\n100\r\n");
    expect(statistics.kernelCommands - before).toBeGreaterThanOrEqual(100);
    expect(client.writes).toBe(1);
  });

  it("counts every SKIP as a call", () => {
    const client = new TestNode().connect();
    client.sendBytes(requests("CLIENT REPLY SKIP, INCR n").repeat(10));
    expect(client.run("INFO", "commandstats")).toContain("cmdstat_client|reply:calls=10,");
  });

  it("OFF delivers invalidations, and RESET is answered", async () => {
    const node = new TestNode();
    const client = node.connect();
    client.raw("HELLO", 3);
    client.sendBytes(requests("CLIENT REPLY OFF, SET k 1, CLIENT TRACKING ON, GET k, SET k 2"));
    await node.runtime.advance(1);
    expect(client.take()).toBe(">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n");
    client.sendBytes(requests("CLIENT TRACKING OFF, GET k, RESET, GET k"));
    expect(client.take()).toBe("+RESET\r\n$1\r\n2\r\n");
  });

  it("OFF delivers the invalidations that another client redirects", async () => {
    const node = new TestNode();
    const [target, reader] = [node.connect(), node.connect()];
    target.raw("HELLO", 3);
    const id = target.raw("CLIENT", "ID").slice(1, -2);
    target.raw("CLIENT", "REPLY", "OFF");
    reader.sendBytes(requests(`CLIENT TRACKING ON REDIRECT ${id}, GET k, SET k 1`));
    await node.runtime.advance(1);
    expect(target.take()).toBe(">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n");
  });

  it("OFF stops reading at 16 MiB while a command blocks", async () => {
    const node = new TestNode();
    const client = node.connect();
    client.sendBytes(requests("CLIENT REPLY OFF, INCR n, BLPOP none 0"));
    await node.runtime.advance(1);
    const mebibyte = requests(`SET k ${"x".repeat(2 ** 20)}`);
    for (let count = 0; count < 15; count++) client.sendBytes(mebibyte);
    expect(client.paused).toBe(false);
    client.sendBytes(mebibyte);
    expect(client.paused).toBe(true);
  });
});

describe("SkippedReplies", () => {
  const input = requests("GET a, GET b, client reply skip, GET c, PING");
  const skipped = () => SkippedReplies.of(fromLatin1(input), (name) => name === "get")!;

  it("passes pushes, and finds replies that are split anywhere", () => {
    const push = ">2\r\n+a\r\n*1\r\n:1\r\n";
    const output = `${push}$3\r\n>\r\n\r\n+b\r\n${push}*2\r\n:1\r\n_\r\n+PONG\r\n`;
    for (let cut = 0; cut < output.length; cut++) {
      const one = skipped();
      const parts = [output.slice(0, cut), output.slice(cut)];
      const kept = parts.map((part) => latin1(one.filter(fromLatin1(part))));
      expect(kept.join("")).toBe(`${push}+b\r\n${push}+PONG\r\n`);
    }
  });

  it("restores the requests of a connection that moves", () => {
    const one = skipped();
    expect(latin1(one.input)).toBe(requests("GET a, GET b, GET c, PING"));
    one.filter(fromLatin1("+a\r\n"));
    expect(latin1(one.restore(fromLatin1(requests("GET b, GET c, PING"))))).toBe(
      requests("GET b, client reply skip, GET c, PING"),
    );
  });
});

it("held output is sent when a command waits for long, or at the client's output limit", async () => {
  const runtime = new TestRuntime();
  const writes: string[] = [];
  const held = new HeldOutput(runtime, (bytes) => writes.push(latin1(bytes)));
  held.begin(true);
  for (const text of ["a", "b"]) held.write(fromLatin1(text), 3);
  held.endStep(true);
  expect(writes).toEqual([]);
  await runtime.advance(5);
  expect(writes).toEqual(["ab"]);
  held.begin(true);
  for (const text of ["cd", "ef"]) held.write(fromLatin1(text), 3);
  expect(writes).toEqual(["ab", "cd", "ef"]);
});
