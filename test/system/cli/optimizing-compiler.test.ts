// `ringlet serve` sets the threshold of V8's last compiler tier for its kind of server.
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";
import { startNode } from "../helpers/harness.ts";

const PRINT_FLAGS = fileURLToPath(new URL("print-v8-flags.cjs", import.meta.url));
const HAS_MAGLEV = Number.parseInt(process.versions.node, 10) >= 24;

it.each([
  ["a standalone server", [], "40000"],
  ["a cluster member", ["--tokens", "5", "--dyn-listen", "127.0.0.1:0"], "2000"],
])("%s sets its threshold", async (_, flags, invocations) => {
  const node = await startNode({ flags, nodeFlags: ["--require", PRINT_FLAGS] });
  const { stderr } = await node.stop();
  const found = /^V8: --invocation-count-for-turbofan=(\d+)$/m.exec(stderr)?.[1];
  expect(found).toBe(HAS_MAGLEV ? invocations : undefined);
});
