// Runs external programs, and shows their output only if they fail.
import { spawn } from "node:child_process";

/** Thrown when a program fails. The message contains the program's output. */
export class ToolError extends Error {}

const running = new Set();

export async function runTool(command, args, options) {
  const child = spawn(command, args, { ...options, stdio: ["ignore", "pipe", "pipe"] });
  running.add(child);
  const output = [];
  child.stdout.on("data", (chunk) => output.push(chunk));
  child.stderr.on("data", (chunk) => output.push(chunk));
  try {
    const [code, signal] = await new Promise((resolve, reject) => {
      child.on("error", reject);
      child.on("close", (...outcome) => resolve(outcome));
    });
    if (code === 0) return;
    const said = Buffer.concat(output).toString().trimEnd();
    throw new ToolError(
      `${said}\n${command} ${args.join(" ")} exited with ${signal ?? code}`.trimStart(),
    );
  } catch (error) {
    if (error.code === "ENOENT")
      throw new ToolError(`${command} is not installed or not on the PATH`);
    throw error;
  } finally {
    running.delete(child);
  }
}

/** Sends a signal to all programs that are still running. */
export function killTools(signal) {
  for (const child of running) child.kill(signal);
}
