/**
 * Decides whether a connection may become the session between two nodes: which peers are admitted,
 * and which of two duplicate connections is kept.
 */
import type { Runtime } from "../base/runtime.ts";
import type { AgreedCapabilities } from "./capability.ts";
import { nameOf } from "./failure.ts";
import type { Refusal } from "./handshake.ts";
import { type Boot, type Hello, isSameBoot } from "./hello.ts";
import type { KnownPeer, KnownPeers, PendingConnection } from "./known-peers.ts";
import type { LinkEvents } from "./link.ts";
import { takesPlace } from "./precedence.ts";
import { alreadyConnected, mayRunTogether } from "./second-process.ts";
import type { OpenLinkSession } from "./session.ts";

export interface AdmissionParts {
  readonly runtime: Runtime;
  readonly events: Pick<LinkEvents, "admit">;
  /** This node's link number. */
  readonly self: number;
  readonly peers: KnownPeers;
}

export class Admission {
  readonly #parts: AdmissionParts;

  constructor(parts: AdmissionParts) {
    this.#parts = parts;
  }

  /**
   * Checks a peer's hello. Returns the peer's link number, or the reason for refusing the session.
   */
  admit(
    hello: Hello,
    agreed: AgreedCapabilities,
    pending: PendingConnection,
    handshakeMs: number,
  ): { readonly link: number } | Refusal {
    const { self, events, runtime } = this.#parts;
    const { dialled, attempt } = pending;
    pending.helloOffsetMs = hello.facts.now - runtime.now();
    const verdict = events.admit(hello.facts, agreed, handshakeMs);
    if ("refusal" in verdict) return { code: "NOT_ADMITTED", text: verdict.refusal };
    const { link } = verdict;
    if (link === self) {
      return { code: "SELF", text: `both nodes claim to be ${nameOf(hello.facts)}` };
    }
    if (dialled !== undefined && dialled.link !== link) {
      const text = `the node at this address is ${nameOf(hello.facts)}, but a different node was expected; check the configured addresses`;
      return { code: "WRONG_PEER", text };
    }
    if (this.#parts.peers.find(link)?.isHeld === true) return HELD_DOWN;
    const present = this.#parts.peers.find(link)?.session;
    if (present !== undefined && isSecondProcess(present, hello)) {
      // If the first process is gone, the ping or the link timeout ends its session. The short
      // timeout of probe() would let a copy displace a member that is only busy.
      present.measure();
      return { code: "NOT_ADMITTED", text: alreadyConnected(present, hello.facts) };
    }
    if (dialled !== undefined) {
      // There was no session when this dial started. If one has since opened with the same run of
      // the peer, it may already be in use.
      if (present !== undefined && isSameBoot(present.hello.boot, hello.boot)) return DUPLICATE;
    } else if (self < link && this.#hasProvenTo(link, hello.boot)) {
      return DUPLICATE;
    }
    if (present !== undefined && !this.replaces(present, hello, dialled, attempt)) {
      present.probe();
      return DUPLICATE;
    }
    if (dialled !== undefined) pending.provenTo = hello.boot;
    return { link };
  }

  /**
   * Returns true if this node has sent its proof on an outgoing connection to the peer, so that the
   * peer may already be using that connection.
   */
  #hasProvenTo(link: number, boot: Boot): boolean {
    for (const { dialled, provenTo } of this.#parts.peers.pending.values()) {
      if (dialled?.link === link && provenTo !== undefined && isSameBoot(provenTo, boot))
        return true;
    }
    return false;
  }

  /** Returns true if a new connection should replace the existing session. */
  replaces(
    present: OpenLinkSession,
    hello: Hello,
    dialled: KnownPeer | undefined,
    attempt: number,
  ): boolean {
    if (isSecondProcess(present, hello)) return false;
    return takesPlace(
      dialled === undefined
        ? { dialledBy: "peer", attempt: hello.attempt, peerBoot: hello.boot }
        : { dialledBy: "self", attempt, peerBoot: hello.boot },
      {
        dialledBy: present.dialledBy,
        attempt: present.attempt,
        peerBoot: present.hello.boot,
      },
      this.#parts.self,
      present.link,
    );
  }
}

const isSecondProcess = (present: OpenLinkSession, { boot, facts }: Hello): boolean =>
  !isSameBoot(present.hello.boot, boot) && mayRunTogether(present.peer, facts);

export const HELD_DOWN: Refusal = {
  code: "HELD_DOWN",
  text: "an operator has closed the link between the two nodes; /peer/up opens it again",
};
const DUPLICATE: Refusal = {
  code: "DUPLICATE",
  text: "the two nodes are already connected",
};
