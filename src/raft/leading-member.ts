/** What passes between a leadership and the member that has it. */
import type { Snapshot } from "./entry.ts";
import type { LeaseTerms } from "./lease.ts";
import type { RaftLimits } from "./limits.ts";
import type { Log } from "./log.ts";
import type { MessageBody } from "./message.ts";
import type { NodeId, Position, Term } from "./position.ts";
import type { ConfirmedRead } from "./reads.ts";

/** What a leader needs of the member that it is. */
export interface LeadingMember {
  readonly id: NodeId;
  readonly term: Term;
  readonly log: Log;
  readonly limits: RaftLimits;
  /** The newest one that others can take over. */
  readonly snapshot: Snapshot;
  /** Undefined: there are no leases. */
  readonly leaseTerms: LeaseTerms | undefined;
  send(to: NodeId, body: MessageBody): void;
  confirmed(read: ConfirmedRead): void;
}

/** What became of a proposal: its place in the log, where it is committed or lost with its leader; or why it surely is in none. */
export type Proposed =
  | { readonly outcome: "appended"; readonly at: Position }
  | { readonly outcome: "not-leader"; readonly leader: NodeId | undefined }
  /** Too much waits to be committed, or the leadership is being handed over. */
  | { readonly outcome: "busy" }
  /** Another change of the members is under way. */
  | { readonly outcome: "changing" };
