// Runs the shell commands of a documentation page as a reader would. It uses an empty folder and
// different ports, so that tests can run in parallel.
import { type ChildProcess, spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { onTestFinished } from "vitest";
import { claimTenPorts, type TenPorts, withDevPorts } from "./free-ports.ts";
import { until } from "./until.ts";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
const MAIN = join(ROOT, "dist/cli/main.js");

export interface Block {
  /** The language tag of the code fence. */
  readonly language: string;
  readonly text: string;
}

/** Returns the code blocks between a heading of a page and the next heading. */
export function blocksOf(page: string, heading: string): Block[] {
  const blocks: Block[] = [];
  let at = "";
  let open: { language: string; lines: string[] } | undefined;
  for (const line of readFileSync(join(ROOT, page), "utf8").split("\n")) {
    if (line.startsWith("```")) {
      if (open === undefined) open = { language: line.slice(3), lines: [] };
      else {
        const { language, lines } = open;
        if (at === heading) blocks.push({ language, text: `${lines.join("\n")}\n` });
        open = undefined;
      }
    } else if (open !== undefined) open.lines.push(line);
    else if (line.startsWith("#")) at = line.replace(/^#+ /, "");
  }
  if (blocks.length === 0) throw new Error(`${page} has no code below "${heading}"`);
  return blocks;
}

export class PageShell {
  readonly folder = mkdtempSync(join(tmpdir(), "ringlet-page-"));
  /** Maps the leading digits of the ports on the page to their replacements. */
  readonly #ports = new Map<string, TenPorts>();
  /** Each function returns the output of a call of start(). */
  readonly #outputs: (() => string)[] = [];
  readonly #environment: Record<string, string>;

  /** `redisCli` is the path of redis-cli. Without it, a page that runs redis-cli fails. */
  constructor(redisCli?: string) {
    const programs = join(this.folder, "programs");
    for (const name of [programs, join(this.folder, "bin")]) mkdirSync(name);
    const program = (name: string, text: string) =>
      writeFileSync(join(programs, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    // Both clients format their output as on a terminal. CLI_FLAGS can replace the default port.
    const cli = 'if [ "$1" = cli ]; then shift; set -- cli --no-raw $CLI_FLAGS "$@"; fi';
    program("npx", `shift\n${cli}\nexec node '${MAIN}' "$@"`);
    program("redis-cli", redisCli === undefined ? "exit 127" : `exec '${redisCli}' --no-raw "$@"`);
    writeFileSync(
      join(this.folder, "bin/ringlet.mjs"),
      `await import("${pathToFileURL(MAIN).href}");\n`,
    );
    // Programs import the package by its name.
    mkdirSync(join(this.folder, "node_modules"));
    for (const name of ["ringlet", "ws"]) {
      const target = name === "ringlet" ? ROOT : join(ROOT, "node_modules", name);
      symlinkSync(target, join(this.folder, "node_modules", name));
    }
    const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith("RINGLET_"));
    this.#environment = {
      ...(Object.fromEntries(inherited) as Record<string, string>),
      PATH: `${programs}:${process.env.PATH}`,
    };
    onTestFinished(() => {
      for (const ports of this.#ports.values()) ports.release();
      rmSync(this.folder, { recursive: true, force: true });
    });
  }

  /** Sets an environment variable for all later commands. */
  set(name: string, value: string): void {
    this.#environment[name] = value;
  }

  /** Returns the actual port for a port on the page. */
  async port(onPage: number): Promise<number> {
    return Number((await this.#withOtherPorts(`:${onPage}`)).slice(1));
  }

  /**
   * Starts long-running commands, which are stopped when the test finishes. Returns a function that
   * returns their output so far.
   */
  async start(text: string): Promise<() => string> {
    const shell = this.#spawn(`${await this.#withOtherPorts(text)}\nwait\n`);
    onTestFinished(() => endGroup(shell));
    const output = outputOf(shell);
    this.#outputs.push(output);
    return output;
  }

  /** Like start(), for `ringlet dev` with these arguments. Resolves when its nodes are running. */
  startDev(args: string): Promise<() => string> {
    return withDevPorts(async () => {
      const output = await this.start(`npx ringlet dev ${args}`);
      await until(() => output().includes("Connect:"), output);
      return output;
    });
  }

  /** Runs commands and returns their output. Rejects if the last one fails. */
  async run(text: string): Promise<string> {
    const shell = this.#spawn(await this.#withOtherPorts(text));
    const output = outputOf(shell);
    const code = await new Promise((resolve) => shell.on("close", resolve));
    if (code !== 0) throw new Error(`${text}\nended with ${code}:\n${output()}`);
    return output();
  }

  /**
   * Runs each line that starts with "$ ", and returns the session with the actual output in place
   * of the page's.
   */
  async session(text: string): Promise<string> {
    let session = "";
    for (const [line, command] of text.matchAll(/^\$ (.*)$/gm)) {
      const printed = (await this.run(command!)).trimEnd();
      session += printed === "" ? `${line}\n` : `${line}\n${printed}\n`;
    }
    return session;
  }

  /**
   * Runs a program from the page, wrapped in `before` and `after`. Adds a WebSocket, which Node.js
   * 20 does not have.
   */
  async program(text: string, before = "", after = ""): Promise<string> {
    const webSocket = `import { WebSocket as OfWs } from "ws";\nglobalThis.WebSocket ??= OfWs;\n`;
    const program = `${webSocket}${before}\n${text}\n${after}\n`;
    writeFileSync(join(this.folder, "program.mjs"), await this.#withOtherPorts(program));
    return await this.run("node program.mjs");
  }

  /** Waits until a port of the page accepts connections. */
  async listens(onPage: number): Promise<void> {
    const port = await this.port(onPage);
    await until(
      () => isAnswered(port),
      () => `nothing listens on ${port}. Output:\n${this.#outputs.map((of) => of()).join("")}`,
    );
  }

  #spawn(text: string): ChildProcess {
    return spawn("bash", ["-c", text], {
      cwd: this.folder,
      env: this.#environment,
      detached: true,
      stdio: ["ignore", "pipe", "pipe"],
    });
  }

  async #withOtherPorts(text: string): Promise<string> {
    const PORT = /(?<=:|-p |127\.0\.0\.1 )(\d{3,4})(\d|\$n)(?!\d)/g;
    for (const [, digits] of text.matchAll(PORT)) {
      if (this.#ports.has(digits!)) continue;
      this.#ports.set(digits!, await claimTenPorts());
    }
    return text.replace(PORT, (_, digits, last) => `${this.#ports.get(digits)!.digits}${last}`);
  }
}

function outputOf(shell: ChildProcess): () => string {
  let output = "";
  for (const stream of [shell.stdout!, shell.stderr!]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      output += text;
    });
  }
  return () => output;
}

function endGroup({ pid }: ChildProcess): void {
  try {
    process.kill(-pid!, "SIGKILL");
  } catch {
    // All processes of the group have exited.
  }
}

/**
 * Probes by connecting, because a test listener could take the port from the program that is about
 * to listen.
 */
function isAnswered(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1");
    socket.on("error", () => resolve(false));
    socket.on("connect", () => {
      socket.destroy();
      resolve(true);
    });
  });
}
