/** What the ring of one node is made of: what it is lent by the node and its runtime. */
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { RingCodec } from "../codec/ring-codec.ts";
import type { Capability } from "../link/capability.ts";
import type { LinkCrypto } from "../link/crypto.ts";
import type { DnodeOptions } from "../link/dnode/dnode-options.ts";
import type { PeerSecurity } from "../link/dnode/peer-security.ts";
import type { ServerTrouble } from "../store/backend/server-health.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { Persistence } from "../store/persistence.ts";
import type { PeerAddress, Transport } from "../transport/transport.ts";
import type { RecordPages } from "./catch-up/copies.ts";
import type { Votes } from "./membership/ballots.ts";
import type { PersistedTopology } from "./membership/persisted.ts";
import type { StoredFormat } from "./peers/format-switch.ts";
import type { GuardedClock } from "./peers/guarded-clock.ts";
import type { StorageKind } from "./peers/peer-admission.ts";
import type { Placement } from "./placement/placement.ts";
import type { RingPort } from "./ring-api.ts";

/** What a ring is made of. */
export interface RingParts {
  readonly runtime: Runtime;
  /** The time that stamps and expiries have. */
  readonly clock: GuardedClock;
  /** A store with tombstones. */
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly log: Logger;
  readonly transport: Transport;
  readonly codec: RingCodec;
  readonly crypto: LinkCrypto;
  readonly placement: Placement;
  /** Where peers are listened for. */
  readonly listen: PeerAddress;
  /** What all nodes of the cluster know and nobody else. */
  readonly secret: string | undefined;
  /** Encryption as Dynomite has it. */
  readonly security: PeerSecurity | undefined;
  /** The capabilities of the program, which links agree on besides their own. */
  readonly program?: readonly Capability<unknown>[] | undefined;
  /** How Dynomite members are spoken to; its defaults where it says nothing. */
  readonly dnode?: DnodeOptions | undefined;
  /** What it remembers of itself from one process to the next; undefined: nothing. */
  readonly memory?: RingMemory | undefined;
  /** Where this node keeps the data. A server is of use to other members only as KeyServer. */
  readonly keptBy: StorageKind;
  /** Where what is to outlive the process is kept; undefined: nowhere. */
  readonly persistence?: Persistence | undefined;
  /**
   * Who the members are, and what this one has voted, as its last process knew it; undefined: they
   * are those that were configured.
   */
  readonly persisted?:
    | { readonly topology: PersistedTopology | undefined; readonly votes: Votes | undefined }
    | undefined;
  /** The server that holds the keys in place of the store. */
  readonly server?: KeyServer | undefined;
}

/** What a member goes on with when its process has ended. */
export interface RingMemory extends StoredFormat {
  /**
   * As it was remembered last; undefined: some of what it held may be gone, or it did not hold its
   * ranges.
   */
  readonly state: HeldState | undefined;
  /**
   * Remembers it, behind all that the store has taken in and before anything else leaves the node.
   */
  remember(state: HeldState | undefined): void;
}

/** Of a member that holds its ranges. */
export interface HeldState {
  /** Its store epoch. */
  readonly epoch: string;
  /** The oldest stamp that it may lack. */
  readonly since: bigint;
}

/** A server behind the node, as the ring sees it. */
export interface KeyServer {
  /** Whether it answers reads. */
  readonly isUp: boolean;
  /** Why it refuses commands; undefined: it does not, as far as is known. */
  readonly trouble: ServerTrouble | undefined;
  /** Whether it is time to copy to it what it lacks. */
  readonly takesRecords: boolean;
  /** Calls `listener` when the trouble is another one, or over. */
  onTrouble(listener: () => void): void;
  /** Why nothing can be copied to or from it; undefined: what this node lacks is copied. */
  readonly catchUpOff?: string;
  /** Its records, page by page. */
  pages(ring: RingPort): RecordPages;
}
