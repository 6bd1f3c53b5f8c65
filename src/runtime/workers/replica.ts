/** The `ringlet/replica` entry point for workerd, which compiles only imported WebAssembly. */
import { kernelImports } from "../../store/kernel/kernel-instance.ts";
import types from "../../types.wasm";
import { type CreateReplica, replicaMaker } from "../web/replica/replica.ts";

/** Creates the option `replica` of createClient(). See {@link CreateReplica}. */
export const replica: CreateReplica = /* @__PURE__ */ replicaMaker(async () => {
  const { imports, kernelOf } = kernelImports();
  return kernelOf(new WebAssembly.Instance(types, imports).exports);
});
