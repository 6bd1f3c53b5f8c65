// Tests on which runtimes a server sets the threshold of V8's last compiler tier.
import v8 from "node:v8";
import { expect, it, onTestFinished, vi } from "vitest";
import { scheduleOptimizingCompiler } from "../../../src/cli/serve/optimizing-compiler.ts";

const DELAYED = [["--invocation-count-for-turbofan=40000"]];

it.each([
  [{ node: "26.1.0" }, [], DELAYED],
  [{ node: "24.0.0" }, [], DELAYED],
  [{ node: "22.20.0" }, [], []],
  [{ node: "24.0.0", bun: "1.3.0" }, [], []],
  [{ node: "24.0.0", deno: "2.5.0" }, [], []],
  [{ node: "26.1.0" }, ["--invocation_count_for_turbofan=10"], []],
])("with the versions %o and the flags %o, it sets %o", (versions, execArgv, calls) => {
  const setFlags = vi.spyOn(v8, "setFlagsFromString").mockImplementation(() => {});
  vi.stubGlobal("process", { ...process, versions, execArgv });
  onTestFinished(() => void vi.unstubAllGlobals());
  scheduleOptimizingCompiler("standalone");
  vi.unstubAllGlobals();
  expect(setFlags.mock.calls).toEqual(calls);
});
