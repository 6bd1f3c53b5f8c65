/** The dependencies that a node and its runtime pass to the ring. */

import type { ServerTrouble } from "../backend/server-health.ts";
import type { Logger } from "../base/logger.ts";
import type { PauseDetector } from "../base/pause-detector.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { Votes } from "../cluster/membership/ballots.ts";
import type { AddressSearch } from "../cluster/membership/member-search.ts";
import type { PersistedTopology } from "../cluster/membership/persisted.ts";
import type { StoredFormat } from "../cluster/peers/format-switch.ts";
import type { GuardedClock } from "../cluster/peers/guarded-clock.ts";
import type { StorageKind } from "../cluster/peers/peer-admission.ts";
import type { Placement } from "../cluster/placement/placement.ts";
import type { RingPort } from "../cluster/ring-api.ts";
import type { RingCodec } from "../codec/ring-codec.ts";
import type { Capability } from "../link/capability.ts";
import type { LinkCrypto } from "../link/crypto.ts";
import type { DnodeOptions } from "../link/dnode/dnode-options.ts";
import type { PeerSecurity } from "../link/dnode/peer-security.ts";
import type { Settling } from "../store/disk/held-stream.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { Persistence } from "../store/persistence.ts";
import type { PeerAddress, Transport } from "../transport/transport.ts";
import type { RecordPages } from "./catch-up/copies.ts";
import type { OldDirectory } from "./old-directories/decision.ts";

/** The dependencies of a ring member. */
export interface RingParts {
  readonly runtime: Runtime;
  /** The clock for stamps and expiry times. */
  readonly clock: GuardedClock;
  readonly pauses: PauseDetector;
  /** A store that keeps tombstones. */
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly log: Logger;
  readonly transport: Transport;
  readonly codec: RingCodec;
  readonly crypto: LinkCrypto;
  readonly placement: Placement;
  /** The address on which to listen for peers. */
  readonly listen: PeerAddress;
  /** The secret that all members of the cluster share. */
  readonly secret: string | undefined;
  readonly previousSecret?: string | undefined;
  /** Dynomite-compatible encryption. */
  readonly security: PeerSecurity | undefined;
  /** The application's capabilities, which links negotiate in addition to their own. */
  readonly program?: readonly Capability<unknown>[] | undefined;
  /** Options for Dynomite members. Missing options have their defaults. */
  readonly dnode?: DnodeOptions | undefined;
  /** The state that survives a restart. Undefined without persistence. */
  readonly memory?: RingMemory | undefined;
  /** Reports when the table's changes are on disk. Undefined without persistence. */
  readonly disk?: Settling | undefined;
  /** Where this node stores its data. Other members can use a backend only through `server`. */
  readonly keptBy: StorageKind;
  /** Storage for metadata that must survive a restart. Undefined without persistence. */
  readonly persistence?: Persistence | undefined;
  /**
   * The membership and this node's votes, as the previous process stored them. Undefined if the
   * configured members apply.
   */
  readonly persisted?:
    | {
        readonly topology: PersistedTopology | undefined;
        readonly votes: Votes | undefined;
        /**
         * Set if `topology` is provisional at the start. `waitsFor` is the reason why the cluster
         * has not formed, and becomes undefined when it has. With `isModeOpen`, the node takes the
         * mode of any other node that has one.
         */
        readonly founding?:
          | { readonly waitsFor: string | undefined; readonly isModeOpen?: boolean }
          | undefined;
        /** True if the node has founded its own ring, although its options name other members. */
        readonly isSeparate?: boolean;
        readonly search?: AddressSearch | undefined;
      }
    | undefined;
  /**
   * Called if the data directory has gone back in time, so that the node must stop. If omitted, the
   * node checks only the directories of the other members.
   */
  readonly onOldDirectory?: ((verdict: OldDirectory) => void) | undefined;
  /** The backend that holds the keys instead of the store. */
  readonly server?: KeyServer | undefined;
}

/** The state with which a member resumes after a restart. */
export interface RingMemory extends StoredFormat {
  /**
   * The last stored state. Undefined if data may have been lost, or if the member did not hold its
   * ranges.
   */
  readonly state: HeldState | undefined;
  /**
   * Stores the state, after all writes that the store has accepted and before anything else leaves
   * the node.
   */
  remember(state: HeldState | undefined): void;
}

/** The state of a member that holds its ranges. */
export interface HeldState {
  /** The member's store epoch. */
  readonly epoch: string;
  /** The oldest stamp that the member may be missing. */
  readonly since: bigint;
}

/** A backend, as the ring sees it. */
export interface KeyServer {
  /** True if the backend serves reads. */
  readonly isUp: boolean;
  /** The known reason why the backend refuses commands, or undefined. */
  readonly trouble: ServerTrouble | undefined;
  /** True if the backend is ready to receive the records that it is missing. */
  readonly takesRecords: boolean;
  /** Calls `listener` when `trouble` changes. */
  onTrouble(listener: () => void): void;
  /**
   * The reason why records cannot be copied to or from the backend. Undefined if catch-up works.
   */
  readonly catchUpOff?: string;
  /** Returns the backend's records in pages. */
  pages(ring: RingPort): RecordPages;
}
