// Runs the built `ringlet cli` with pipes, in a pseudo-terminal, or in the test's process.
import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { onTestFinished, type TestContext, vi } from "vitest";
import { readInvocation } from "../../../src/cli/arguments/options.ts";
import { shell } from "../../../src/cli/shell/shell.ts";
import { breadth } from "../../breadth.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { requireProgram } from "../helpers/programs.ts";
import { until } from "../helpers/until.ts";

export const CLI = [
  process.execPath,
  fileURLToPath(new URL("../../../dist/cli/main.js", import.meta.url)),
  "cli",
];

type Word = string | number;
type Variables = Readonly<Record<string, string>>;

const NOT_INHERITED = /^(RINGLET_|REDISCLI_|NO_COLOR$|NODE_EXTRA_CA_CERTS$)/;

export class Running {
  readonly child: ChildProcess;
  readonly ended: Promise<{ code: number | null; stdout: string; stderr: string }>;
  stdout = "";
  stderr = "";

  constructor([program, ...args]: readonly Word[], variables: Variables = {}) {
    const inherited = Object.entries(process.env).filter(([name]) => !NOT_INHERITED.test(name));
    const env = { ...Object.fromEntries(inherited), ...variables };
    this.child = spawn(String(program), args.map(String), { env });
    onTestFinished(() => void this.child.kill("SIGKILL"));
    this.child.stdin!.on("error", () => {});
    for (const name of ["stdout", "stderr"] as const) {
      this.child[name]!.setEncoding("utf8").on("data", (text: string) => {
        this[name] += text;
      });
    }
    this.ended = new Promise((resolve) =>
      this.child.on("close", (code) => resolve({ code, stdout: this.stdout, stderr: this.stderr })),
    );
  }

  /** Waits until the output contains a text after the offset `from`, and returns that output. */
  async shows(text: string, from = 0): Promise<string> {
    await until(
      () => this.stdout.includes(text, from),
      () =>
        `no ${JSON.stringify(text)} in ${JSON.stringify(this.stdout.slice(from) + this.stderr)}`,
    );
    return this.stdout.slice(from);
  }

  /** Sends input, and waits for a text in the output that follows. */
  type(input: string, expected: string): Promise<string> {
    const from = this.stdout.length;
    this.child.stdin!.write(input);
    return this.shows(expected, from);
  }

  finish(input: string | Uint8Array = "") {
    this.child.stdin!.end(input);
    return this.ended;
  }
}

export const cli = (args: readonly Word[], input?: string | Uint8Array, variables?: Variables) =>
  new Running([...CLI, ...args], variables).finish(input);

/**
 * Like cli(), but in the test's process, so only one call may run at a time. Breadth runs use a real
 * process.
 */
export const cliInProcess = breadth(runHere, cli);

async function runHere(
  args: readonly Word[],
  input: string | Uint8Array = "",
  variables: Variables = {},
): Running["ended"] {
  const invocation = readInvocation(["cli", ...args.map(String)], variables);
  if (invocation.command !== "cli") throw new Error("the arguments run no command");
  const [stdout, stderr] = [new PassThrough(), new PassThrough()];
  const texts = Promise.all([text(stdout), text(stderr)]);
  const stdin = Readable.from([Buffer.from(input)], { objectMode: false });
  const spies = Object.entries({ stdin, stdout, stderr }).map(([name, stream]) =>
    vi.spyOn(process, name as "stdin", "get").mockReturnValue(stream as never),
  );
  const code = await shell(invocation.options).finally(() => {
    for (const spy of spies) spy.mockRestore();
    for (const stream of [stdout, stderr]) stream.end();
  });
  const [printed, notes] = await texts;
  return { code, stdout: printed, stderr: notes };
}

/** Starts a program in a pseudo-terminal. Its home directory is empty, unless `home` is given. */
export function inTerminal(context: TestContext, words: readonly Word[], home = testDirectory()) {
  context.skip(process.platform !== "linux", "the pseudo-terminal needs the script of util-linux");
  const line = words.map((word) => `'${String(word).replaceAll("'", "'\\''")}'`).join(" ");
  const script = [requireProgram(context, "script"), "-qefc", `stty cols 100; exec ${line}`];
  const variables = { HOME: home, TERM: "xterm", SHELL: "/bin/sh" };
  return Object.assign(new Running([...script, "/dev/null"], variables), {
    home,
    historyFile: join(home, ".ringlet_history"),
  });
}
