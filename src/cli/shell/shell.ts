// Implements `ringlet cli`, which runs one command, the commands from a pipe, or a shell.

import { createInterface } from "node:readline";
import { bytesOf } from "../../client/text/bytes.ts";
import { CannotAskError } from "../refusals.ts";
import { readInput } from "./input.ts";
import { Output } from "./output.ts";
import { pipe } from "./pipe.ts";
import { scan } from "./scan.ts";
import { runScript } from "./script.ts";
import { Session } from "./session.ts";
import type { ShellOptions } from "./shell-options.ts";

/** Resolves to the exit code: 1 if a command has failed, and 2 if none could be sent. */
export async function shell(options: ShellOptions): Promise<number> {
  const output = new Output(options.isRaw);
  const scanOptions = options.scanOptions?.map(bytesOf);
  const isScript = options.words.length === 0 && !scanOptions && process.stdin.isTTY !== true;
  // A subscription would otherwise outlive its reader, as in `ringlet cli MONITOR | head`.
  process.stdout.on("error", ({ code, message }: NodeJS.ErrnoException) => {
    const isFailure = isScript || code !== "EPIPE";
    if (isFailure) output.note(`stopped, because the replies cannot be written: ${message}`);
    process.exit(isFailure ? 1 : 0);
  });
  let session: Session | undefined;
  let failureCode = 2;
  try {
    const asked = options.asksPassword && {
      password: await askPassword(),
      passwordFrom: "--askpass",
    };
    const args = options.words.map(bytesOf);
    if (options.readsLastArgument) args.push(await readInput());
    session = new Session({ ...options, access: { ...options.access, ...asked } }, output);
    await session.open();
    failureCode = 1;
    if (args.length > 0) return (await session.run(args)) ? 0 : 1;
    if (scanOptions) {
      await session.handOver((connection) => scan(connection, scanOptions, output));
      return 0;
    }
    if (options.isPipe) return await session.handOver((connection) => pipe(connection, output));
    if (isScript) return await runScript(session, output);
    const { Shell } = await import("./interactive.ts");
    await new Shell(session, output, options.history).run();
    return 0;
  } catch (error) {
    if (!(error instanceof CannotAskError)) throw error;
    output.note(error.message);
    return failureCode;
  } finally {
    session?.close();
  }
}

/** Reads a line from the terminal without showing it. */
async function askPassword(): Promise<string> {
  if (process.stdin.isTTY !== true) {
    throw new CannotAskError("--askpass needs a terminal: set RINGLET_PASSWORD instead");
  }
  const editor = createInterface({ input: process.stdin, terminal: true, historySize: 0 });
  process.stderr.write("Password: ");
  try {
    return await new Promise((resolve, reject) => {
      editor.once("line", resolve);
      editor.once("close", () => reject(new CannotAskError("no password was given")));
    });
  } finally {
    editor.close();
    process.stderr.write("\n");
  }
}
