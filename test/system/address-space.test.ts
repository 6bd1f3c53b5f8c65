// Starts the built package under a limit on virtual memory, as shared hosts have it.
import { expect, it } from "vitest";
import { Running } from "./shell/run-cli.ts";

it.runIf(process.platform === "linux")(
  "createNode() explains a limit on the address space",
  async () => {
    const program = `
    const { createNode } = await import("ringlet/node");
    await createNode({ listen: false }).catch((error) => console.log(error.code, error.message));
    process.exit();`;
    const limited = ["bash", "-c", 'ulimit -c 0 -v 4194304; exec "$@"', "bash", process.execPath];
    const { stdout } = await new Running([
      ...limited,
      "--input-type=module",
      "-e",
      program,
    ]).finish();
    expect(stdout).toMatch(/^OUT_OF_MEMORY .*ulimit -v/);
  },
);
