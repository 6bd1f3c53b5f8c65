// The dependencies of the Dispatcher.

import type { Backend } from "../backend/backend.ts";
import type { HostPort } from "../base/host-port.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { MessageLinks } from "../cluster/messages/message-links.ts";
import type { GroupsOfNode } from "../group/groups.ts";
import type { EntropyChannel } from "../native-snapshot/channel.ts";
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
  /** Creates the keyspace of a ring member. Undefined on a standalone node. */
  readonly ring?: ((parts: KeyspaceParts) => RingKeyspace) | undefined;
  /** The backend that stores the data. Undefined unless the node is in proxy mode. */
  readonly backend?: Backend | undefined;
  /** Receives and sends snapshots. Undefined if the node does neither. */
  readonly entropy?: EntropyChannel | undefined;
  /** The node's Raft groups. Undefined if clients cannot use them. */
  readonly groups?: GroupsOfNode | undefined;
  readonly persisted?: PersistedTable | undefined;
  /** Verifies client tickets. Undefined if the node does not accept tickets. */
  readonly tickets?: Tickets | undefined;
  /** The cluster members. Undefined on a standalone node. */
  readonly members?: ClusterMembers | undefined;
  /** Returns the client address that the node advertises, if it has one. */
  readonly clientAddress?: (() => HostPort | undefined) | undefined;
  readonly changes: ChangePushes;
  /** Forwards Pub/Sub messages to other members. Undefined if messages stay on this node. */
  readonly messages?: MessageLinks | undefined;
  /** The keyspace of the strict (Raft) databases, if there are any. */
  readonly strict?: StrictKeyspace | undefined;
  /** Implements MIGRATE. Undefined if it is not supported. */
  readonly migrate?: Migrate | undefined;
  /** Starts closing the node, for SHUTDOWN. Undefined if clients may not shut the node down. */
  readonly shutdown?: () => void;
}
