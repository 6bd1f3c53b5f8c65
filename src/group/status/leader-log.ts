/**
 * Logs each change of a Raft group's leader, with its reason. Each member observes failures itself.
 * The reason for a transfer is known only to the member that starts it, which sends it to the others.
 *
 * A packet is the current term, the name of the intended leader or "" for any, and the reason.
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Message } from "../../raft/message.ts";
import type { NodeId, Term } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";
import type { GroupLinks } from "../links/links.ts";
import { nodeOf } from "../membership/member-id.ts";
import type { MemberLabel } from "../membership/who.ts";

/** The suffix of the channel's name. Releases that do not know the channel ignore it. */
export const TRANSFER_CHANNEL = "\ntransfer";

export interface LeaderLogParts {
  /** The name of the group in messages. */
  readonly name: string;
  readonly shard?: (() => number | undefined) | undefined;
  readonly channel: string;
  readonly links: GroupLinks;
  readonly log: Logger;
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly labelOf: MemberLabel;
  raft(): Raft | undefined;
}

/** The kind of input that the Raft member has just processed. */
type Input = "tick" | "link" | "packet";

/** How long the announced reason for a transfer stays valid, in ms. The transfer may have failed. */
const TRANSFER_MS = 10_000;

export class LeaderLog {
  readonly #parts: LeaderLogParts;
  /** The last known leader. */
  #leader: { readonly id: NodeId; readonly term: Term } | undefined;
  /** Set while there is no leader. `failure` is undefined if this node has observed none. */
  #loss: { readonly at: number; readonly failure: string | undefined } | undefined;
  #transfer: { term: Term; to: string; reason: string; at: number } | undefined;
  /** The last term whose election is known to have been started by a transfer. */
  #forcedTerm: Term | undefined;

  constructor(parts: LeaderLogParts) {
    this.#parts = parts;
  }

  start(): void {
    this.#parts.links.onPacket(this.#parts.channel, (_, packet) => this.#noteTransfer(packet));
  }

  /** Announces why leadership is about to be transferred to the node `to`, or with "" to any. */
  explainTransfer(to: string, reason: string): void {
    const { links, channel, raft } = this.#parts;
    const term = raft()?.term ?? 0;
    const packet = new FieldWriter().integer(term).text(to).text(reason).done();
    this.#noteTransfer(packet);
    for (const peer of links.up) links.send(peer, channel, packet);
  }

  #noteTransfer(packet: Uint8Array): void {
    const reader = new FieldReader(packet);
    const at = this.#parts.runtime.monotonic();
    this.#transfer = { term: reader.integer(), to: reader.text(), reason: reader.text(), at };
  }

  heard(message: Message): void {
    if (message.type === "take-over") this.#forcedTerm = message.term + 1;
    else if (message.type === "ask-vote" && message.isForced) this.#forcedTerm = message.term;
  }

  /** Must be called after each input to the Raft member. */
  observe(input: Input): void {
    const raft = this.#parts.raft();
    if (raft === undefined) return;
    const { leader, term } = raft;
    if (leader === undefined) {
      this.#loss ??= { at: this.#parts.runtime.monotonic(), failure: this.#failure(raft, input) };
      return;
    }
    if (term !== this.#leader?.term) {
      this.#log(nodeOf(leader), term);
      this.#leader = { id: leader, term };
    }
    this.#loss = undefined;
  }

  #failure({ id, term }: Raft, input: Input): string | undefined {
    if (term !== this.#leader?.term) return undefined;
    if (id === this.#leader.id) {
      return input === "tick"
        ? "the previous leader lost contact with a majority of the voters"
        : "the previous leader was removed from the voters";
    }
    return input === "tick"
      ? "the previous leader was silent for longer than the election timeout"
      : "the connection to the previous leader was lost";
  }

  #log(node: string, term: Term): void {
    const { name, links, log, labelOf, runtime } = this.#parts;
    const previous = this.#leader;
    if (previous === undefined && links.members.length === 1) return;
    const shard = this.#parts.shard?.();
    const fields = { group: name, ...(shard !== undefined && { shard }), term };
    const text = `${labelOf(node)} is the Raft leader`;
    if (previous === undefined) {
      log.info(`${text}.`, { ...fields, reason: "this node has started or joined the group" });
      return;
    }
    const planned = this.#transferReason(node, term);
    const now = runtime.monotonic();
    log.info(`${text} now.`, {
      ...fields,
      previous: labelOf(nodeOf(previous.id)),
      reason:
        planned ?? this.#loss?.failure ?? "other voters lost contact with the previous leader",
      electionMs: Math.round(now - (this.#loss?.at ?? now)),
    });
  }

  /** Returns undefined unless the node has become the leader by a transfer. */
  #transferReason(node: string, term: Term): string | undefined {
    const isForced = this.#forcedTerm === term;
    if (!isForced && this.#loss?.failure !== undefined) return undefined;
    const transfer = this.#transfer;
    const isAnnounced =
      transfer?.term === term - 1 &&
      (transfer.to === "" || transfer.to === node) &&
      this.#parts.runtime.monotonic() - transfer.at < TRANSFER_MS;
    if (isAnnounced) return transfer.reason;
    return isForced ? "the previous leader transferred leadership" : undefined;
  }
}
