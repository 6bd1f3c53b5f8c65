/**
 * The kernel of standalone nodes. It has its own file so that they do not load the ring's kernel.
 */
import type { KernelExports } from "../../../store/kernel/kernel.ts";
import { compiledOnce, kernelFrom, readModule } from "./wasm-file.ts";

const typesModule = /* @__PURE__ */ compiledOnce(() => readModule("types"));

/** Returns a new instance of the kernel that has every type of value. */
export const loadTypes = (): KernelExports => kernelFrom(typesModule());
