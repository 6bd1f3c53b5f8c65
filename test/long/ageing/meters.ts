/** Counts the work and the memory of this process in ways that do not depend on the machine's load. */
import { Session } from "node:inspector/promises";
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import binaryen from "assemblyscript/binaryen";
import { readModule } from "../../../src/runtime/node/wasm/wasm-file.ts";
import type { KernelExports } from "../../../src/store/kernel/kernel.ts";
import { kernelImports } from "../../../src/store/kernel/kernel-instance.ts";

const steps = new WebAssembly.Global({ value: "i64", mutable: true }, 0n);

/** Returns a loader of kernels that count each function call and each iteration of a loop. */
export function meteredKernel(name: "kernel" | "types"): () => KernelExports {
  const module = binaryen.readBinary(readModule(name));
  const { SIMD128, BulkMemory, MutableGlobals } = binaryen.Features;
  module.setFeatures(SIMD128 | BulkMemory | MutableGlobals);
  // This pass inserts calls of an import, which is replaced by a faster function in the module.
  module.runPasses(["log-execution"]);
  module.removeFunction("log_execution");
  module.addGlobalImport("steps", "meter", "steps", binaryen.i64, true);
  const one = module.i64.extend_u(module.i32.const(1));
  const count = module.global.set(
    "steps",
    module.i64.add(module.global.get("steps", binaryen.i64), one),
  );
  module.addFunction("log_execution", binaryen.i32, binaryen.none, [], count);
  const compiled = new WebAssembly.Module(module.emitBinary().slice());
  module.dispose();
  return () => {
    const { imports, kernelOf } = kernelImports();
    return kernelOf(new WebAssembly.Instance(compiled, { ...imports, meter: { steps } }).exports);
  };
}

/** Returns the steps of all metered kernels since the last call. */
export function takeKernelSteps(): number {
  const count = Number(steps.value);
  steps.value = 0n;
  return count;
}

const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });

/** Returns the number of JavaScript blocks that the nodes have run since the last call. */
export async function takeHostSteps(): Promise<number> {
  const { result } = await session.post("Profiler.takePreciseCoverage");
  const root = new URL("../../../", import.meta.url).href;
  return result
    .filter(({ url }) => /^(src|dist)\/(?!sim\/)/.test(url.replace(root, "")))
    .flatMap(({ functions }) => functions.flatMap(({ ranges }) => ranges))
    .reduce((sum, { count }) => sum + count, 0);
}

setFlagsFromString("--expose-gc");
const collectGarbage: () => void = runInNewContext("gc");

/** Returns the bytes of reachable objects, without compiled code, and of reachable buffers. */
export function reachableBytes(): { heap: number; buffers: number } {
  collectGarbage();
  // The buffers that a collection finds are certain to be freed only when the next one starts.
  collectGarbage();
  const heap = getHeapSpaceStatistics()
    .filter(({ space_name }) => !/code|trusted/.test(space_name))
    .reduce((sum, { space_used_size }) => sum + space_used_size, 0);
  return { heap, buffers: process.memoryUsage().arrayBuffers };
}
