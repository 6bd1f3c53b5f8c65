/** Explains why a process cannot create a WebAssembly memory. */
import { RingletError } from "../../../base/errors.ts";

/** Calls a function that instantiates a module. Throws RingletError OUT_OF_MEMORY. */
export function withAddressSpace<T>(instantiate: () => T): T {
  try {
    return instantiate();
  } catch (cause) {
    if (!(cause instanceof RangeError)) throw cause;
    throw new RingletError(
      "OUT_OF_MEMORY",
      "the process cannot reserve memory for WebAssembly; nothing was changed. Each module takes about 10 GiB of address space, although it uses far less memory. Remove the limit on virtual memory (ulimit -v, or LimitAS in systemd), and limit the data with maxmemory instead",
      { cause },
    );
  }
}
