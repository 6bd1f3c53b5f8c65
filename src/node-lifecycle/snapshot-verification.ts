// Gives the verification of an import access to a node's ring and to the activity of its clients.

import { RingletError } from "../base/errors.ts";
import { majority } from "../cluster/quorum/levels.ts";
import type { VerifyingParts } from "../native-snapshot/verifying-sink.ts";
import type { RingletNode } from "./node.ts";
import type { ClientActivity, EntropyParts } from "./snapshot-parts.ts";

export function verifyingPartsOf(
  { runtime, settings, ring, backend }: RingletNode,
  { codec, connect, strict, clientActivity }: EntropyParts,
): Omit<VerifyingParts, "storeOf" | "holds" | "removals"> {
  return {
    runtime,
    codec,
    connect: backend === undefined ? connect : undefined,
    readLevel() {
      // DC_ONE accepts an import without a majority, and the summary says so.
      const lacksMajority = ring?.sets.some(
        ({ local }) => local.filter((member) => ring.isUp(member)).length < majority(local.length),
      );
      return lacksMajority && settings.get("writeConsistency") === "dc_one"
        ? "dc_one"
        : "dc_quorum";
    },
    async refresh(key, database) {
      if (ring === undefined || strict?.()?.covers(database)) return true;
      const deadline = runtime.monotonic() + settings.get("requestTimeoutMs");
      const others = ring
        .replicasOf(key)
        .local.filter((member) => member !== ring.topology.self && !ring.isDoubted(member));
      let isCurrent = true;
      for (const member of others) {
        await ring.reconcile(member, database, key, deadline).catch((error: unknown) => {
          if (!(error instanceof RingletError)) throw error;
          isCurrent = false;
        });
      }
      return isCurrent;
    },
    async watchClients() {
      const before = await clientActivity();
      return async () => {
        const after = await clientActivity();
        const hasChanged = ([member, { inputBytes, blocked }]: [number, ClientActivity]) =>
          blocked > 0 || after.get(member)?.inputBytes !== inputBytes;
        return after.size !== before.size || [...before].some(hasChanged);
      };
    },
  };
}
