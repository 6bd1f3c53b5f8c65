/** Sets up the entropy channel on Node.js. This module is loaded only if a node uses snapshots. */
import type { Settings } from "../../../base/settings/settings.ts";
import type { Codec } from "../../../codec/codec.ts";
import { askSummaries, summaryOf } from "../../../doors/member-summaries.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import { readSendAddress } from "../../../native-snapshot/addresses.ts";
import type { ClientActivity, EntropyParts } from "../../../node-lifecycle/snapshot-parts.ts";
import { entropyChannel } from "../../../node-lifecycle/snapshots.ts";
import { scratchFiles } from "../disk/scratch-file.ts";
import { tcpTransport } from "../net/tcp-transport.ts";
import { loadKernel } from "../wasm/kernel.ts";
import { loadEntropyCipher } from "./entropy-cipher.ts";

type Given = Omit<
  EntropyParts,
  "transport" | "cipher" | "openScratch" | "codec" | "loadRingKernel" | "clientActivity"
> & {
  readonly codec: Codec;
  readonly served: () => ServedNode;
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
    clientActivity: () => activityOf(given.served()),
    transport: tcpTransport(readSendAddress(settings.get("entropySendAddress"))),
    cipher: loadEntropyCipher(settings.get("reconKeyFile"), settings.get("reconIvFile"), log),
    openScratch: scratchFiles(settings.get("entropyFolder")),
  });
  return (node) => {
    for (const message of warnings) node.log.warn(message);
    return open(node);
  };
}

async function activityOf(served: ServedNode): Promise<Map<number, ClientActivity>> {
  const { ring } = served.node;
  if (ring === undefined) return new Map([[0, summaryOf(served).activity]]);
  const summaries = await askSummaries(ring, served);
  const activity = new Map<number, ClientActivity>();
  for (const member of ring.topology.members) {
    const known = summaries[member.index]?.activity;
    if (known !== undefined || ring.isUp(member)) activity.set(member.index, known ?? UNKNOWN);
  }
  return activity;
}

/** A member that has not responded may have active clients. NaN equals no earlier count. */
const UNKNOWN: ClientActivity = { inputBytes: Number.NaN, blocked: 0 };
