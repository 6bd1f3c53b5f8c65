/** The Node.js platform services that simulations use in tests. */

import { nodeLinkCrypto } from "../../../src/runtime/node/cluster/link-crypto.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { loadTypes } from "../../../src/runtime/node/wasm/kernel.ts";
import { loadLua, nodeScripts } from "../../../src/runtime/node/wasm/lua.ts";
import type { SimPlatform } from "../../../src/sim/cluster.ts";
import type { KernelExports } from "../../../src/store/kernel/kernel.ts";
import { openKernel } from "../store/store-under-test.ts";

/** Returns a platform that reuses its kernels. */
export function platformUnderTest(): SimPlatform {
  const kernels: KernelExports[] = [];
  return {
    takeKernel: () => kernels.pop() ?? openKernel(),
    releaseKernel: (kernel) => {
      kernels.push(kernel);
    },
    codec: loadCodec(),
    crypto: nodeLinkCrypto,
    scripts: nodeScripts,
    strict: { makeKernel: loadTypes, lua: loadLua },
  };
}
