/** Counts and describes the failures that prevent a connection from becoming a session. */
import type { ConnectionFailure } from "./connection.ts";
import { printable } from "./control-frame.ts";
import { countOne, type LinkCounters } from "./counters.ts";
import type { HelloFacts } from "./link.ts";

export interface FailureWords {
  /**
   * The key used to suppress duplicates. A repeated failure with the same reason is not logged
   * again.
   */
  readonly reason: string;
  readonly message: string;
}

/** Increments the counters for a failure. */
export function countFailure(counters: LinkCounters, failure: ConnectionFailure): void {
  switch (failure.kind) {
    case "refusing":
      countOne(counters.refusals, failure.refusal.code);
      return;
    case "refused":
      countOne(counters.refusalsByPeers, failure.refusal.code);
      return;
    case "dnode":
      countOne(counters.handshakeFailures, "PEER_VERSION_1");
      return;
    case "silent":
      countOne(counters.handshakeFailures, "SILENT");
      return;
    case "broken":
      countOne(counters.handshakeFailures, "BROKEN");
      counters.framesRejected++;
      return;
    case "timeout":
      countOne(counters.handshakeFailures, "TIMEOUT");
      return;
    case "lost":
      countOne(counters.handshakeFailures, "LOST");
      return;
  }
}

/**
 * Returns the log message for a failure. `at` is the peer's address, and `isDialled` is true if
 * this node opened the connection. Returns undefined for routine failures: simultaneous dials, and
 * connections that only checked whether the port is open.
 */
export function describeFailure(
  failure: ConnectionFailure,
  at: string,
  isDialled: boolean,
): FailureWords | undefined {
  switch (failure.kind) {
    case "refusing": {
      const { code } = failure.refusal;
      if (code === "DUPLICATE") return undefined;
      // The text may quote untrusted parts of the peer's hello.
      const text = printable(failure.refusal.text);
      // A node that wants to join has no datacenter or rack yet.
      const facts = failure.hello?.facts;
      const who = facts === undefined || facts.datacenter === "" ? "" : `${nameOf(facts)} `;
      return words(code + text, `Refused the peer ${who}at ${at} (${code}): ${text}.`);
    }
    case "refused": {
      const { code, text } = failure.refusal;
      if (code === "DUPLICATE") return undefined;
      // Anyone who connects can choose this text and could flood the log by varying it. The text is
      // therefore part of the reason only for peers that this node dialled.
      const reason = isDialled ? `by it: ${code} ${text}` : `by it: ${code}`;
      return words(reason, `The peer at ${at} refused this node (${code}): ${text}.`);
    }
    case "dnode":
      return words(
        "PEER_VERSION_1",
        `Closed the connection with ${at} (PEER_VERSION_1): the peer speaks only framing version 1 or is not a node, and this node requires version 2.`,
      );
    case "silent":
      return words(
        "SILENT",
        `Closed the connection with ${at} (SILENT): the other side ${isDialled ? "accepted" : "opened"} it and sent nothing. The process there is paused, overloaded, or not a node.`,
      );
    case "broken":
      return words(failure.reason, `Closed the connection with ${at}: ${failure.reason}.`);
    case "timeout":
      return words("timeout", `Closed the connection with ${at}: its handshake took too long.`);
    case "lost":
      if (!isDialled) return undefined;
      return words("lost", `The connection with ${at} was lost during the handshake.`);
  }
}

/** Returns the name of a node as it appears in logs. */
export function nameOf({ datacenter, rack, tokens }: HelloFacts): string {
  // A node that wants to join, or looks for its cluster, has no datacenter or rack yet.
  if (datacenter === "" && rack === "") return "a starting node";
  return printable(`${datacenter}/${rack}/${tokens[0] ?? "no token"}`);
}

/** Returns the host part of "host:port". Peers connect from a different port each time. */
export function hostOf(address: string): string {
  const colon = address.lastIndexOf(":");
  return colon === -1 ? address : address.slice(0, colon);
}

function words(reason: string, message: string): FailureWords {
  return { reason, message };
}
