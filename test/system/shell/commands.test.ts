// Tests `ringlet cli` with one command and with commands from a pipe.
import { spawn } from "node:child_process";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, type TestContext } from "vitest";
import { breadth } from "../../breadth.ts";
import { Authority, testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { type ServedNode, serveInProcess } from "../helpers/in-process.ts";
import { freePort, started } from "../helpers/other-servers.ts";
import { requireProgram } from "../helpers/programs.ts";
import { CuttableProxy } from "../helpers/proxy.ts";
import { until } from "../helpers/until.ts";
import { CLI, cli, cliInProcess, inTerminal, Running } from "./run-cli.ts";

let node: ServedNode;
beforeAll(async () => {
  node = await serveInProcess({ keep: true });
});
afterAll(() => node.stop());

const run = (...args: string[]) => cliInProcess(["-p", node.port, ...args]);
const pipe = (input: string | Uint8Array, ...args: string[]) =>
  cliInProcess(["-p", node.port, ...args], input);
const matching = (pattern: RegExp) => expect.stringMatching(pattern);
const printed = (stdout: string, code = 0) => ({ code, stdout, stderr: "" });

async function startRedis(context: TestContext, ...flags: string[]): Promise<number> {
  const port = await freePort();
  const all = ["--port", `${port}`, "--bind", "127.0.0.1", "--save", "", ...flags];
  const options = { stdio: "ignore", cwd: testDirectory() } as const;
  await started(spawn(requireProgram(context, "redis-server"), all, options), port);
  return port;
}

describe("compared with redis-cli", () => {
  const SCRIPT = String.raw`FLUSHALL
SET "a b" "grüße \x00\xff\x1b[2J\a\b\t\r\n\"\\"
GET 'a b'
SET it 'it\'s \n'
MGET it missing "a b"
SET empty ""
GET empty
GET missing
KEYS nothing*
RPUSH list 1 2 3 4 5 6 7 8 9 10 -11
LRANGE list 0 -1
INCRBY big -9223372036854775808
INCR list
EVAL "return {1,{'a',{},{1,2,3,4,5,6,7,8,9,{'b',false}}},redis.status_reply('S')}" 0
MULTI
HSET hash a 1 b 2
HGETALL hash
LPOP hash
EXEC
SADD set x
SMEMBERS set
SMEMBERS missing
HGETALL missing
ZADD sorted 1.5 m -inf n
ZRANGE sorted 0 -1 WITHSCORES
EVAL "redis.setresp(3) return true" 0
BLPOP missing 0.01
MEMORY DOCTOR
`;

  it.for(["--raw", "--no-raw", "-3 --raw", "-3 --no-raw"])(
    "prints the replies of a Redis server in the same way with %s",
    async (flags, context) => {
      const args = ["-p", await startRedis(context), ...flags.split(" ")];
      const { stdout } = await new Running([requireProgram(context, "redis-cli"), ...args]).finish(
        SCRIPT,
      );
      expect(stdout).toContain("WRONGTYPE");
      expect(await cliInProcess(args, SCRIPT)).toEqual(printed(stdout, 1));
    },
  );

  it("chooses the format by whether the output is a terminal", async (context) => {
    await pipe('SET format "ü\\n"');
    const args = ["-p", node.port, "MGET", "format", "missing"];
    const reference = [requireProgram(context, "redis-cli"), ...args];
    expect(await cli(args)).toEqual(await new Running(reference).finish());
    const shown = await inTerminal(context, [...CLI, ...args]).ended;
    expect(shown).toEqual(await inTerminal(context, reference).ended);
    expect(shown.stdout).toContain("2) (nil)");
  });
});

describe("one command", () => {
  it("takes negative numbers, flags and URLs as arguments", async () => {
    const url = `redis://:secret@127.0.0.1:${node.port}`;
    const words = ["-1", "--help", "-p", "--", url, "", "a b"];
    expect(await cli(["-p", node.port, "RPUSH", "dashes", ...words])).toEqual(printed("7\n"));
    expect(await run("LRANGE", "dashes", "0", "-1")).toEqual(printed(`${words.join("\n")}\n`));
  });

  it("exits with 1 for an error, and with 2 if nothing was sent", async () => {
    expect((await run("GET")).code).toBe(1);
    const database = await run("-n", "99", "SET", "wrong", "1");
    expect(database).toMatchObject({ code: 2, stdout: "" });
    expect(database.stderr).toContain("refuses SELECT 99");
    const nobody = await cli(["-p", await freePort(), "PING"]);
    expect(nobody).toMatchObject({ code: 2, stderr: expect.stringContaining("nothing listens") });
  });

  it("reads its last argument from the input with -x", async () => {
    await cli(["-p", node.port, "-x", "SET", "binary"], Uint8Array.of(0, 255, 13, 10));
    expect(await run("--no-raw", "GET", "binary")).toEqual(printed('"\\x00\\xff\\r\\n"\n'));
  });

  it("prints messages until its reader has gone", async () => {
    const subscriber = new Running([...CLI, "-p", node.port, "SUBSCRIBE", "one", "two"]);
    await subscriber.shows("subscribe\none\n1\nsubscribe\ntwo\n2\n");
    await run("PUBLISH", "two", "hello");
    await subscriber.shows("message\ntwo\nhello\n");
    subscriber.child.stdout!.destroy();
    await until(async () => (await run("PUBLISH", "one", "x")).stdout === "0\n");
    expect(await subscriber.ended).toMatchObject({ code: 0, stderr: "" });
  });

  it("monitors long commands on Redis, and fails when the server stops", async (context) => {
    const port = await startRedis(context);
    const monitor = new Running([...CLI, "-p", port, "MONITOR"]);
    await monitor.shows("OK\n");
    const value = "x".repeat(200_000);
    await cliInProcess(["-p", port], `SET k ${value}`);
    await monitor.shows(`"SET" "k" "${value}"\n`);
    expect(await cliInProcess(["-p", port, "SHUTDOWN"])).toEqual(printed(""));
    expect(await monitor.ended).toMatchObject({ code: 1, stderr: matching(/was lost/) });
  });
});

describe("commands from a pipe", () => {
  it("may have a byte order mark, CRLF, blank lines and any encoding of Windows", async () => {
    const text = '\ufeffSET text "ü"\r\n\r\n  \t\r\n  get text';
    expect(await pipe(text)).toEqual(printed("OK\nü\n"));
    expect(await pipe(Buffer.from(text, "utf16le"))).toEqual(printed("OK\nü\n"));
    const bytes = Buffer.from("ECHO \xff\xa0\n", "latin1");
    expect(await pipe(bytes, "--no-raw")).toEqual(printed('"\\xff\\xa0"\n'));
  });

  it("may be many, or long", async () => {
    // A pipe delivers at most 64 KiB at a time.
    const value = "x".repeat(breadth(2_000_000, 20_000_000));
    const count = breadth(1000, 5000);
    const script = `${"INCR many\n".repeat(count)}MULTI\nSET long "${value}"\nEXEC\nGETDEL long\n`;
    const { code, stdout } = await cli(["-p", node.port], script);
    expect(code).toBe(0);
    expect(stdout.endsWith(`\n${count}\nOK\nQUEUED\nOK\n${value}\n`)).toBe(true);
  });

  it("continue after an unbalanced quote, and exit with 1", async () => {
    expect(await pipe('PING\nGET "a\nPING\n')).toEqual({
      code: 1,
      stdout: "PONG\nPONG\n",
      stderr: matching(/^ringlet: line 2: .*quote.*\n$/),
    });
  });

  it("are refused if their lines end with CR alone", async () => {
    expect(await pipe('SET returns "a\rb"\r\r\nSTRLEN returns\r')).toEqual(printed("OK\n3\n"));
    expect(await pipe("DEL other\rGET returns\r")).toEqual({
      code: 1,
      stdout: "",
      stderr: matching(/^ringlet: stopped at line 1: .*CR alone.*\n$/),
    });
  });

  it("never run in the wrong database, or as part of a transaction", async () => {
    for (const script of [
      "SELECT 99\nSET unsafe 1\n",
      'SELECT "1\nSET unsafe 1\n',
      "MULTI now\nSET unsafe 1\nEXEC\n",
      'MULTI\nSET unsafe 1\nSET other "1\nEXEC\n',
      "MULTI\nSET unsafe 1\n",
      "*2\r\n$4\r\nECHO\r\n$12\r\nSET unsafe 1\r\n",
    ]) {
      expect(await pipe(script), script).toMatchObject({
        code: 1,
        stderr: matching(/^ringlet: .*\n$/),
      });
    }
    expect(await run("EXISTS", "unsafe")).toEqual(printed("0\n"));
  });

  it("stay matched with their replies after UNSUBSCRIBE and pushes", async () => {
    const { stdout } = await pipe("UNSUBSCRIBE a b\nECHO end\n");
    expect(stdout).toBe("unsubscribe\na\n0\nunsubscribe\nb\n0\nend\n");
    const tracked = await pipe("CLIENT TRACKING ON\nGET seen\nSET seen 1\nGET\nECHO end\n", "-3");
    expect(tracked).toMatchObject({ code: 1, stdout: matching(/invalidate\nseen\n.*end\n$/s) });
  });

  it("stop if a command gets no reply", async () => {
    const proxy = await CuttableProxy.start(node.port);
    const ended = cli(["-p", proxy.port], "BLPOP cut 0\nSET after-cut 1\n");
    await until(async () => (await run("CLIENT", "LIST")).stdout.includes("cmd=blpop"));
    proxy.cut();
    expect(await ended).toMatchObject({ code: 1, stderr: matching(/line 1: .* may have run\n$/) });
    expect(await run("EXISTS", "after-cut")).toEqual(printed("0\n"));
  });
});

describe("connections", () => {
  it("use TLS, a Unix socket or a WebSocket, with a password from any source", async (context) => {
    requireProgram(context, "openssl");
    const folder = testDirectory();
    const authority = new Authority(folder, "ca");
    const { cert, key } = authority.issue("node");
    const [socket, web] = [join(folder, "socket"), await freePort()];
    const { port } = await serveInProcess({
      flags: [
        ...["--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", authority.file],
        ...["--unixsocket", socket, "--web-listen", `127.0.0.1:${web}`, "--requirepass", "sésame"],
      ],
    });
    const tls = ["--cacert", authority.file, "--cert", cert, "--key", key];
    for (const [args, variables] of [
      [["--tls", ...tls, "-h", "localhost", "-p", port, "-n", 2], { RINGLET_PASSWORD: "sésame" }],
      [["-u", `rediss://default:s%C3%A9same@127.0.0.1:${port}/2`, ...tls], {}],
      [["-s", socket, "-n", 2], { REDISCLI_AUTH: "sésame" }],
      [[`https://127.0.0.1:${web}`, ...tls, "-a", "sésame", "-n", 2], {}],
    ] as const) {
      // The bundle loads its WebSocket client on demand.
      const runCli = String(args[0]).startsWith("https:") ? cli : cliInProcess;
      const ending = await runCli([...args, "CLIENT", "INFO"], "", variables);
      expect(ending, args.join(" ")).toMatchObject({
        code: 0,
        stdout: matching(/ db=2 /),
        stderr: "",
      });
    }
    expect(await cliInProcess(["-s", socket], "AUTH sésame\nPING")).toEqual(printed("OK\nPONG\n"));
    expect(await cliInProcess(["-s", socket, "PING"])).toMatchObject({
      code: 1,
      stderr: matching(/RINGLET_PASS/),
    });
    const wrong = await cliInProcess(["-s", socket, "PING"], "", { RINGLET_PASSWORD: "guess" });
    expect(wrong).toMatchObject({
      code: 2,
      stderr: matching(/WRONGPASS.* in RINGLET_PASSWORD\n$/),
    });
  });

  it("reach all keys of a cluster whose members redirect", async () => {
    const [peers, ports] = [await freePorts(2), await freePorts(2)];
    const addresses = peers.map((port) => `127.0.0.1:${port}`);
    const flagsOf = (at: number) => [
      ...["--listen", `127.0.0.1:${ports[at]}`, "--dyn-listen", addresses[at]!, "--replicas", "1"],
      ...["--peers", addresses.join(), "--hash", "slot", "--cluster-redirects", "yes"],
      ...["--strict", "no"],
    ];
    await Promise.all([0, 1].map((at) => serveInProcess({ flags: flagsOf(at) })));
    const script = "SET a 1\nSET b 2\nGET a\nGET b\nDBSIZE\n";
    await expect
      .poll(() => cliInProcess(["-p", ports[0]!], script))
      .toEqual(printed("OK\nOK\n1\n2\n2\n"));
  });

  it("follow the redirections of a Redis Cluster with -c", async (context) => {
    const ports: number[] = [];
    const buses = [await freePort(), await freePort()];
    for (const [at, bus] of buses.entries()) {
      ports.push(await startRedis(context, "--cluster-enabled", "yes", "--cluster-port", `${bus}`));
      const meet = at === 0 ? "" : `CLUSTER MEET 127.0.0.1 ${ports[0]} ${buses[0]}`;
      const slots = `CLUSTER ADDSLOTSRANGE ${at * 8192} ${at * 8192 + 8191}`;
      await cliInProcess(["-p", ports[at]!], `${slots}\n${meet}`);
    }
    for (const port of ports) {
      await until(async () =>
        (await cliInProcess(["-p", port, "CLUSTER", "INFO"])).stdout.includes(":ok"),
      );
    }
    const first = ["-p", ports[0]!];
    expect(await cliInProcess([...first, "GET", "a"])).toMatchObject({
      stdout: matching(/^MOVED/),
      stderr: matching(/-c/),
    });
    const script = "SET a 1\nSET b 2\nGET a\nGET b\n";
    expect(await cliInProcess([...first, "-c"], script)).toEqual(printed("OK\nOK\n1\n2\n"));
    const transaction = await cliInProcess([...first, "-c"], "MULTI\nINCR a\nEXEC\nGET a\n");
    expect(transaction).toMatchObject({ code: 1, stdout: matching(/EXECABORT.*\n1\n$/s) });
  });
});

it("accepts the flags that health checks give to redis-cli", async () => {
  expect(await run("-e", "-2", "--no-auth-warning", "PING")).toEqual(printed("PONG\n"));
});

it.runIf(process.platform === "linux")("sends a real U+FFFD, except through npx", async () => {
  const echo = (variable) =>
    new Running(["env", variable, ...CLI, "-p", node.port, "ECHO", "a\ufffd"]).finish();
  expect(await echo("npm_command=")).toMatchObject({ code: 0, stdout: "a\ufffd\n" });
  expect(await echo("npm_command=exec")).toMatchObject({ code: 2, stdout: "" });
});

it("refuses an argument that is not UTF-8, instead of sending other bytes", async () => {
  const line = String.raw`"$@" SET latin1 "$(printf 'caf\351')"`;
  const result = await new Running(["sh", "-c", line, "sh", ...CLI, "-p", node.port]).finish();
  expect(result).toMatchObject({ code: 2, stderr: matching(/not valid UTF-8.* -x/) });
  expect(await run("EXISTS", "latin1")).toEqual(printed("0\n"));
});
