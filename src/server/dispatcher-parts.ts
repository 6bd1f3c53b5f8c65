// What runs the commands of clients works with.

import type { HostPort } from "../base/host-port.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { EntropyChannel } from "../entropy/channel.ts";
import type { GroupsOfNode } from "../group/groups.ts";
import type { MessageLinks } from "../ring/messages/message-links.ts";
import type { Backend } from "../store/backend/backend.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { StrictKeyspace } from "../strict/keyspace.ts";
import type { CommandSet } from "./command-set.ts";
import type { Migrate } from "./migration.ts";
import type { ChangePushes } from "./pushes/change-pushes.ts";
import type { ClusterMembers } from "./pushes/members-news.ts";
import type { KeyspaceParts, RingKeyspace } from "./ring-keyspace.ts";
import type { NodeFacts } from "./session-command.ts";
import type { Tickets } from "./tickets/tickets.ts";

export interface DispatcherParts {
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly facts: NodeFacts;
  readonly commands: CommandSet;
  /** Has the ring run what clients ask for; undefined for a node that is alone. */
  readonly ring?: ((parts: KeyspaceParts) => RingKeyspace) | undefined;
  /** The server that keeps the data; undefined where the node does. */
  readonly backend?: Backend | undefined;
  /** Takes and sends snapshots; undefined where the node does neither. */
  readonly entropy?: EntropyChannel | undefined;
  /** What is agreed on by consensus; undefined where clients have nothing to do with it. */
  readonly groups?: GroupsOfNode | undefined;
  readonly persisted?: PersistedTable | undefined;
  /** What reads the tickets of clients; undefined where the node takes none. */
  readonly tickets?: Tickets | undefined;
  /** The members of the cluster; undefined where the node is alone. */
  readonly members?: ClusterMembers | undefined;
  /** Where clients reach the node, as others are told; undefined: nowhere. */
  readonly clientAddress?: (() => HostPort | undefined) | undefined;
  readonly changes: ChangePushes;
  /** What brings messages to the clients of other members; undefined: nothing does. */
  readonly messages?: MessageLinks | undefined;
  /** Databases that a majority of the members agrees on; undefined: there are none. */
  readonly strict?: StrictKeyspace | undefined;
  /** Moves keys to other servers; undefined: nothing does. */
  readonly migrate?: Migrate | undefined;
  /** Begins to close the node, for SHUTDOWN; undefined: clients may not. */
  readonly shutdown?: () => void;
}
