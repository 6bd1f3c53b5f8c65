/** Assembles and starts the standalone node of a local database. */
import type { Advice } from "../base/advice.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import { SettingError } from "../base/settings/setting-error.ts";
import type { SettingValues } from "../base/settings/setting-table.ts";
import { RINGLET_VERSION } from "../base/version.ts";
import { commands } from "../commands/commands.ts";
import { ServedNode } from "../doors/served-node.ts";
import { type NodeParts, RingletNode } from "../node-lifecycle/node.ts";
import type { KernelExports } from "../store/kernel/kernel.ts";
import type { Persistence } from "../store/persistence.ts";
import { EMBEDDED_ADDRESS } from "../transport/embedded-address.ts";
import { memoryPipe } from "../transport/memory-pipe.ts";
import { LOCAL_ADVICE } from "./advice.ts";
import { type FeatureLoaders, LateFeatures } from "./late-features.ts";
import { localCommands } from "./local-commands.ts";
import type { NodeAccess } from "./node-access.ts";

export interface LocalNodeParts {
  /** Receives the advice of this database, so other databases must not share it. */
  readonly runtime: Runtime;
  /** An instance of types.wasm for this node's exclusive use. */
  readonly kernel: KernelExports;
  readonly log: Logger;
  readonly settings: Partial<SettingValues>;
  readonly features: FeatureLoaders;
  /** Loads and persists the keys. If omitted, they are held in memory only. */
  readonly table?: NodeParts["table"];
  /** The values of the settings that `settings` omits. */
  readonly defaults?: NodeParts["defaults"];
  /** Stores the function libraries. If omitted, they are held in memory only. */
  readonly persistence?: Persistence | undefined;
}

/** Starts a node. Rejects with the errors of RingletNode and of `table`. */
export async function startLocalNode(parts: LocalNodeParts): Promise<ServedNode> {
  const { features, ...common } = parts;
  const late = new LateFeatures(features, parts.persistence);
  const advice: Advice = { ...LOCAL_ADVICE, loadFailure: (feature) => late.failureOf(feature) };
  const node = new RingletNode({ ...common, runtime: Object.assign(parts.runtime, { advice }) });
  node.settings.onChange("password", (password) => {
    if (password !== "") throw new SettingError("requirepass", "a local database has no password");
  });
  const served = new ServedNode({
    node,
    facts: FACTS,
    commands: {
      keyspace: commands,
      session: localCommands(parts.persistence),
      late: (dispatcher) => late.serve(dispatcher),
    },
  });
  try {
    await node.start();
  } catch (error) {
    await served.close();
    throw node.traps.failure ?? error;
  }
  return served;
}

/** Returns access to a node in this thread. Closing it closes the node. */
export const accessTo = (served: ServedNode): NodeAccess => ({
  async dial() {
    const [ours, theirs] = memoryPipe(EMBEDDED_ADDRESS);
    served.acceptEmbedded(theirs);
    return ours;
  },
  close: () => served.close(),
});

const FACTS = {
  version: RINGLET_VERSION,
  platform: "Local",
  processId: 0,
  residentBytes: () => 0,
  cpuSeconds: () => ({ user: 0, system: 0 }),
};
