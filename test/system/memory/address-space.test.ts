// Starts the built package under a limit on virtual memory, as shared hosts have it.
import { expect, it } from "vitest";
import { requireNode } from "../../long/package/runtimes.ts";
import { Running } from "../shell/run-cli.ts";

/** Returns the reply of a new node to PING, or the error of its start. */
async function startLimited(node: string): Promise<string> {
  const program = `
    const { createNode } = await import("ringlet/node");
    await createNode({ listen: false })
      .then((node) => node.execute(["PING"], { as: "text" }))
      .then(console.log, (error) => console.log(error.code, error.message));
    process.exit();`;
  const limited = ["bash", "-c", 'ulimit -c 0 -v 4194304; exec "$@"', "bash", node];
  const { stdout } = await new Running([...limited, "--input-type=module", "-e", program]).finish();
  return stdout;
}

it.runIf(process.platform === "linux")(
  "createNode() explains a limit on the address space",
  async (context) => {
    expect(await startLimited(requireNode(context, 20))).toMatch(/^OUT_OF_MEMORY .*ulimit -v/);
  },
);

it.runIf(process.platform === "linux")(
  "createNode() starts under that limit on Node.js 26, which then reserves less",
  async (context) => {
    expect(await startLimited(requireNode(context, 26))).toBe("PONG\n");
  },
);
