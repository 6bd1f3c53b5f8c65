// Syncs the data files of a node, for SAVE and BGSAVE.

import type { Keyspaces } from "../engine/keyspace.ts";
import type { ClientState } from "./client-state.ts";

/** Syncs this node and the members that store other slots. Resolves to the error reply, if any. */
export async function syncWithOthers(host: {
  readonly keyspaces: Keyspaces<ClientState>;
  readonly keyOwners: { saveOthers(): Promise<string | undefined> } | undefined;
}): Promise<string | undefined> {
  const [isSaved, refusal] = await Promise.all([syncAll(host), host.keyOwners?.saveOthers()]);
  if (refusal || isSaved) return refusal;
  return "ERR writing to the disk failed; data that was not saved earlier may be lost. See the log of the node";
}

/** Syncs all keyspaces, the node's own table last. Resolves to false if one of them fails. */
export async function syncAll({
  keyspaces,
}: {
  readonly keyspaces: Keyspaces<ClientState>;
}): Promise<boolean> {
  try {
    for (const { disk } of keyspaces.all.toReversed()) {
      if ((await disk?.sync()) === false) return false;
    }
    return true;
  } catch {
    // The cause is in the node's log.
    return false;
  }
}
