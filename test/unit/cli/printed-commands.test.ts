// Tests that the commands in messages can be pasted into the shells of each operating system.
import { exec, execFileSync, execSync } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { shellWord } from "../../../src/base/shell-word.ts";
import { readInvocation } from "../../../src/cli/arguments/options.ts";
import { wrapAlways } from "../../../src/cli/output/wrap.ts";
import { readyLine } from "../../../src/cli/serve/ready-line.ts";
import type { ServeOptions } from "../../../src/cli/serve/serve-options.ts";
import { commandLines, killCommand, secretCommand } from "../../../src/runtime/node/local-shell.ts";
import { onPlatform } from "../runtime/node/on-platform.ts";

const WORDS = ["plain", "", "two words", "é", "a,b", "[::1]:8101", "a&b|c", "it's", "*", "(x);"];
const ECHO = `node -p "JSON.stringify(process.argv.slice(1))" --`;

it("this machine's shell passes quoted words on unchanged", () => {
  const words = [...WORDS, "C:\\Program Files\\"];
  const quoted = [commandLines(words, 30), ...WORDS.map((word) => shellWord(word))];
  const output = execSync(`${ECHO} ${quoted.join(" ")}`, { encoding: "utf8" });
  expect(JSON.parse(output)).toEqual([...words, ...WORDS]);
});

it("a POSIX shell does not expand quoted words", ({ skip }) => {
  skip(process.platform === "win32", "Windows has no POSIX shell");
  const words = ["$HOME", "`echo`", '"', "a\\", "!x"];
  const quoted = words.flatMap((word) => [shellWord(word), shellWord(word, "posix")]);
  const output = execFileSync("sh", ["-c", `${ECHO} ${quoted.join(" ")}`], { encoding: "utf8" });
  expect(JSON.parse(output)).toEqual(words.flatMap((word) => [word, word]));
});

it("commands for Windows have one line, double quotes and no POSIX programs", () => {
  onPlatform("win32");
  expect(
    commandLines(["node", "..\\my app\\main.js", "--peers", "a,b", "--data", "D:\\"], 20),
  ).toBe('  node "..\\my app\\main.js" --peers "a,b" --data "D:\\\\"');
  expect(shellWord("C:\\$it's", "windows")).toBe("'C:\\$it''s'");
  expect(killCommand(7)).toBe("taskkill /F /PID 7");
});

it("the Windows command for a secret needs only Node.js", () => {
  const restore = onPlatform("win32");
  const command = secretCommand();
  restore();
  expect(command).toMatch(/^node /);
  expect(execSync(command, { encoding: "utf8" }).trim()).toMatch(/^[\w+/]{43}=$/);
});

function attemptOf(args: string[], port = 1, backend?: ServeOptions["backend"]): string {
  const invocation = readInvocation(["serve", ...args], {});
  if (invocation.command !== "serve") throw new Error("not serve");
  return /Try: (.*)/.exec(
    readyLine({ address: { host: "127.0.0.1", port } }, { ...invocation.options, backend }),
  )![1]!;
}

it("the ready line quotes the path of a socket", () => {
  expect(attemptOf(["--port", "0", "--unixsocket", "my redis.sock"])).toMatch(/my redis\.sock["']/);
});

it("the ready line of a memcached proxy on Windows needs only Node.js", async () => {
  const server = createServer((socket) => socket.once("data", (data) => socket.end(data)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const restore = onPlatform("win32");
  const { port } = server.address() as AddressInfo;
  const command = attemptOf([], port, { kind: "memcached", address: { host: "cache", port: 1 } });
  restore();
  expect(command).toMatch(/^node /);
  expect((await promisify(exec)(command)).stdout).toBe("version\r\nquit\r\n");
});

it("a command in a wrapped text stays on one line", () => {
  const command = "`ringlet group recover --group orders`";
  expect(wrapAlways(`${"word ".repeat(12)}run ${command}.`)).toContain(`\n${command}.`);
});
