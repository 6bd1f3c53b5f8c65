/** Sets up the entropy channel on Node.js. This module is loaded only if a node uses snapshots. */
import type { Settings } from "../../../base/settings/settings.ts";
import type { Codec } from "../../../codec/codec.ts";
import type { EntropyParts } from "../../../node/snapshot-parts.ts";
import { entropyChannel } from "../../../node/snapshots.ts";
import { readSendAddress } from "../../../snapshot/addresses.ts";
import { scratchFiles } from "../disk/scratch-file.ts";
import { tcpTransport } from "../net/tcp-transport.ts";
import { loadKernel } from "../wasm/kernel.ts";
import { loadEntropyCipher } from "./entropy-cipher.ts";

type Given = Omit<
  EntropyParts,
  "transport" | "cipher" | "openScratch" | "codec" | "loadRingKernel"
> & {
  readonly codec: Codec;
};

/**
 * Returns the factory for `NodeParts.entropy`. Throws RingletError ENTROPY_* for an invalid address
 * or key.
 */
export function entropyOf(settings: Settings, given: Given): ReturnType<typeof entropyChannel> {
  // The key files are read before the node and its logger exist, so their warnings are logged later.
  const warnings: string[] = [];
  const log = { warn: (message: string) => void warnings.push(message) };
  const open = entropyChannel({
    ...given,
    loadRingKernel: loadKernel,
    transport: tcpTransport(readSendAddress(settings.get("entropySendAddress"))),
    cipher: loadEntropyCipher(settings.get("reconKeyFile"), settings.get("reconIvFile"), log),
    openScratch: scratchFiles(settings.get("entropyFolder")),
  });
  return (node) => {
    for (const message of warnings) node.log.warn(message);
    return open(node);
  };
}
