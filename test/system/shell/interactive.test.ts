// Tests the shell of `ringlet cli` in a pseudo-terminal.
import { readFileSync, statSync } from "node:fs";
import { afterAll, beforeAll, expect, it, type TestContext } from "vitest";
import { type ServedNode, serveInProcess } from "../helpers/in-process.ts";
import { CuttableProxy } from "../helpers/proxy.ts";
import { until } from "../helpers/until.ts";
import { CLI, cliInProcess, inTerminal } from "./run-cli.ts";

const [CTRL_C, CTRL_D, UP] = ["\x03", "\x04", "\x1b[A"];

let node: ServedNode;
beforeAll(async () => {
  node = await serveInProcess({ keep: true });
});
afterAll(() => node.stop());

const other = async (script: string) => (await cliInProcess(["-p", node.port], script)).stdout;

async function openShell(context: TestContext, port = node.port, home?: string) {
  const shell = inTerminal(context, [...CLI, "-p", port], home);
  await shell.shows(`127.0.0.1:${port}> `);
  return shell;
}

it("completes commands, shows their syntax, and continues after a wrong quote", async (context) => {
  const shell = await openShell(context);
  await shell.type("get", " key");
  await shell.type("d", "d");
  await shell.type("\t", "el ");
  await shell.type("missing\r", "(nil)\r\n");
  await shell.type("CONFIG RESE", "RESE");
  await shell.type("\t", "TSTAT ");
  await shell.type(CTRL_C, "> ");
  // The name and the space each cause this hint, and both must arrive before the next check.
  await shell.type("LRANGE", " key start stop");
  await shell.type(" ", "key start stop");
  expect(await shell.type("k", " start stop")).not.toContain("key");
  await shell.type(' "0\r', "each quote must be closed");
  await shell.type("help strlen\r", "STRLEN key\r\n  Returns the length");
  await shell.type("SET pasted 1\rINCR pasted\r", "(integer) 2");
  await shell.type("INFO server\r", "# Server\r");
  await shell.type(CTRL_D, "\n");
  expect((await shell.ended).code).toBe(0);
});

it("has a private history without passwords", async (context) => {
  const shell = await openShell(context);
  for (const line of [
    "ECHO first",
    "auth hunter2",
    ' "AUTH" user "hunter2',
    "HELLO 2 AUTH user hunter2",
    "ACL SETUSER somebody >hunter2",
    "CONFIG SET nothing 1 requirepass hunter2",
    "config set masterauth hunter2",
    "MIGRATE 127.0.0.1 port key 0 1 AUTH2 user hunter2",
    "SENTINEL SET name auth-pass hunter2",
  ]) {
    shell.child.stdin!.write(`${line}\r`);
  }
  await shell.type("ECHO last\r", '"last"');
  expect(await shell.type(`${UP}${UP}\r`, '"first"')).not.toContain("hunter2");
  await shell.type("hunter2\r", "unknown command");
  await shell.type("quit\r", "quit");
  await shell.ended;
  expect(readFileSync(shell.historyFile, "utf8")).toBe("ECHO first\nECHO last\nECHO first\n");
  expect(statSync(shell.historyFile).mode & 0o777).toBe(0o600);
  await (await openShell(context, node.port, shell.home)).type(`${UP}${UP}\r`, '"last"');
});

it("stops a blocking command, a subscription and MONITOR at Ctrl-C", async (context) => {
  const shell = await openShell(context);
  await shell.type("SELECT 4\r", "[4]> ");
  await shell.type("BLPOP jobs 0\r", "\n");
  await until(async () => (await other("CLIENT LIST")).includes("cmd=blpop"));
  expect(await shell.type(CTRL_C, "[4]> ")).toContain("interrupted");
  await shell.type("PSUBSCRIBE n*\r", "Reading messages");
  await other("PUBLISH news hello");
  await shell.shows('3) "news"\r\n4) "hello"\r\n');
  await shell.type(CTRL_C, "[4]> ");
  await shell.type("MONITOR\r", "Reading messages");
  await other("ECHO watched");
  await shell.shows('"ECHO" "watched"');
  await shell.type(CTRL_C, "[4]> ");
  await shell.type("RPUSH jobs one\r", "(integer) 1");
  expect(await other("SELECT 4\nLLEN jobs")).toBe("OK\n1\n");
});

it("restores the login and settings after a lost connection", async (context) => {
  await other("ACL SETUSER shop on >secret ~* +@all");
  const proxy = await CuttableProxy.start(node.port);
  const shell = await openShell(context, proxy.port);
  const lose = async () => {
    const from = shell.stdout.length;
    proxy.cut();
    await shell.shows("was lost", from);
  };
  await shell.type("HELLO 3 AUTH shop secret SETNAME till\rMULTI\rSELECT 5\rEXEC\r", "[5]> ");
  await lose();
  expect(await shell.type("CLIENT INFO\r", "resp=3")).toMatch(/name=till .* db=5 .* user=shop /);

  await other("ACL SETUSER shop resetpass >changed");
  await lose();
  await shell.type("SET restored 1\r", "refuses AUTH: WRONGPASS");
  await shell.type("SELECT 6\r", "refuses AUTH: WRONGPASS");
  await shell.type("AUTH shop changed\r", "OK");
  expect(await shell.type("CLIENT INFO\r", "resp=3")).toContain(" db=6 ");

  for (const start of ["MULTI", "WATCH restored"]) {
    await shell.type(`${start}\r`, "OK");
    await lose();
    await shell.type("SET restored 1\r", "was not sent, because its transaction was lost");
    await shell.type("EXEC\r", "none of its commands has run");
  }
  await shell.type("EXISTS restored\r", "(integer) 0");
  expect(await other("EXISTS restored")).toBe("0\n");
});

it.for(["--no-raw", "--raw"])("escapes control bytes with %s", async (format, context) => {
  const bytes = String.raw`"<\x1b]0;title\x07\x9b2J\r\x08>"`;
  const text = String.raw`"<\xc2\x9b2J\xe2\x80\xae\x1b[2J>"`;
  await other(`SET ${bytes} ${text}`);
  const subscriber = inTerminal(context, [...CLI, "-p", node.port, format, "PSUBSCRIBE", "<*"]);
  await subscriber.shows("Reading messages");
  await other(`PUBLISH ${bytes} ${text}`);
  await subscriber.shows("2J>");
  const shell = inTerminal(context, [...CLI, "-p", node.port, format]);
  await shell.shows("> ");
  await shell.type(
    `KEYS <*\rGET ${bytes}\r${bytes}\rEVAL "return {ok=ARGV[1]}" 0 ${text}\r`,
    "2J>",
  );
  await shell.type(`EVAL "return {err=ARGV[1]}" 0 ${text}\rSTRLEN ${bytes}\r`, "13\r\n");
  for (const { stdout } of [subscriber, shell]) {
    for (const part of ["\x1b]", "\x1b[2J", "\x07", "\x08", "\x9b", "\u202e"]) {
      expect(stdout).not.toContain(part);
    }
  }
});

it("asks for the password without showing it", async (context) => {
  await other("ACL SETUSER asked on >hunter2 +@all");
  const flags = ["-p", node.port, "--user", "asked", "--askpass"];
  const shell = inTerminal(context, [...CLI, ...flags]);
  await shell.shows("Password: ");
  await shell.type("hunter2\r", "> ");
  await shell.type("ACL WHOAMI\r", '"asked"');
  expect(shell.stdout).not.toContain("hunter2");
});
