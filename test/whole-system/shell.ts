// Runs the programs that configure machines. Nothing blocks the event loop, which the clients share.
import { spawn } from "node:child_process";
import { once } from "node:events";

/** Resolves to the output of a shell script, or rejects with its error output if a command fails. */
export async function sh(script: string, prefix: readonly string[] = []): Promise<string> {
  const [program, ...args] = [...prefix, "sh", "-ec", script];
  const child = spawn(program!, args, { stdio: ["ignore", "pipe", "pipe"] });
  let [output, errors] = ["", ""];
  child.stdout.on("data", (text) => {
    output += text;
  });
  child.stderr.on("data", (text) => {
    errors += text;
  });
  const [code] = await once(child, "close");
  if (code !== 0) throw new Error(`"${script}" failed: ${errors.trim()}`);
  return output;
}
