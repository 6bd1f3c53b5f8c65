/**
 * Reports the state of each ring member as far as this node knows it. The methods are documented in
 * RingPort.
 */

import type { ServerTrouble } from "../../backend/server-health.ts";
import type { Member, Topology } from "../placement/topology.ts";
import type { Peers } from "./peers.ts";

/** The state of this node. */
export interface OwnState {
  readonly topology: Topology;
  readonly isFenced: boolean;
  readonly runId: string;
  readonly epoch: string;
}

/** The state of this node's backend. */
export interface OwnServer {
  readonly isUp: boolean;
  readonly trouble: ServerTrouble | undefined;
}

export class MemberStates {
  readonly #own: OwnState;
  readonly #peers: Peers;
  readonly #server: OwnServer | undefined;

  constructor(own: OwnState, peers: Peers, server: OwnServer | undefined) {
    this.#own = own;
    this.#peers = peers;
    this.#server = server;
  }

  isUp(member: Member): boolean {
    return this.#isOwn(member) ? (this.#server?.isUp ?? true) : this.#peers.isUp(member);
  }

  isReadable(member: Member): boolean {
    if (this.#isOwn(member)) return !this.#own.isFenced;
    const { session, state } = this.#peers.of(member.index) ?? {};
    return (
      session !== undefined && state?.fenced === false && state.trouble?.answersReads !== false
    );
  }

  troubleOf(member: Member): string | undefined {
    const told = this.#isOwn(member)
      ? this.#server?.trouble
      : this.#peers.of(member.index)?.state?.trouble;
    return told?.says;
  }

  dnode(member: Member): "up" | "down" | undefined {
    const peer = this.#peers.of(member.index);
    if (peer?.isDynomite !== true) return undefined;
    return peer.dnode === undefined ? "down" : "up";
  }

  runIdOf(member: Member): string | undefined {
    if (this.#isOwn(member)) return this.#own.runId;
    const peer = this.#peers.of(member.index);
    return peer?.session === undefined ? undefined : peer.state?.runId;
  }

  clockOffsetOf(member: Member): number | undefined {
    const session = this.#peers.of(member.index)?.session;
    return session && session.clockOffsetMs - (session.rttMs ?? 0) / 2;
  }

  holdingOf(member: Member): string {
    const told = this.#isOwn(member) ? this.#own : this.#peers.of(member.index)?.state;
    return told === undefined ? "" : `${told.runId} ${told.epoch}`;
  }

  #isOwn(member: Member): boolean {
    return member === this.#own.topology.self;
  }
}
