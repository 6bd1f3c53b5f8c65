/**
 * Logs the flag that a Cluster or Sentinel client needs, when a plain port first refuses one. The
 * error replies cannot name the flag, because clients match their exact text.
 */
import { flagName } from "../../base/advice.ts";
import type { Logger } from "../../base/logger.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { ClientState } from "../client-state.ts";
import type { ClientPorts } from "./client-ports.ts";

export interface RefusedClientsParts {
  readonly settings: Settings;
  readonly log: Logger;
  readonly ports: ClientPorts;
  readonly hasBackend: boolean;
}

type ClientKind = "cluster" | "sentinel";

export class RefusedClients {
  readonly #parts: RefusedClientsParts;
  readonly #logged = new Set<ClientKind>();

  constructor(parts: RefusedClientsParts) {
    this.#parts = parts;
  }

  note(kind: ClientKind, session: ClientState): void {
    const { ports, log } = this.#parts;
    if (ports.answerAs !== "plain" || this.#logged.has(kind)) return;
    this.#logged.add(kind);
    const request = kind === "cluster" ? "a request for the cluster's slots" : "a SENTINEL command";
    log.warn(
      `Refused ${request}, because this node answers as a plain Redis server. A client that only detects the kind of server needs no change. ${this.#remedy(kind)} See docs/cluster/clients.md.`,
      { client: session.facts.remoteAddress },
    );
  }

  #remedy(kind: ClientKind): string {
    const { ports, settings, hasBackend } = this.#parts;
    const client = kind === "cluster" ? "A Cluster client" : "A Sentinel client";
    if (ports.isInstance) return `${client} must connect to an instance as to a single server.`;
    if (ports.redirectsAll && kind === "cluster") return `${client} must use a member's own port.`;
    const flag = flagName(settings.advice, "--answer-as");
    if (hasBackend || ports.redirectsAll) return `${client} needs ${flag} any on all nodes.`;
    return kind === "cluster"
      ? `${client} needs ${flag} cluster on all nodes, or ${flag} any if plain clients use the same port.`
      : `${client} that sends this command needs ${flag} sentinel on all nodes and their Sentinel ports, or ${flag} any to stay on this port.`;
  }
}
