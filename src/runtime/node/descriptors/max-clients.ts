/** Keeps `maxclients` within the process's limit on file descriptors. */
import { budgetOf, limitFor, mostClients } from "../../../base/descriptor-budget.ts";
import type { Logger } from "../../../base/logger.ts";
import type { Settings } from "../../../base/settings/settings.ts";
import { descriptorLimit } from "./limit.ts";
import { declareNeeds, processNeeds } from "./needs.ts";

/** A reduction to less than this share is logged as a warning. */
const WARNING_SHARE = 0.9;

export interface MaxClientsParts {
  readonly settings: Settings;
  /** True if the user has set `maxclients` for the start. */
  readonly isExplicit: boolean;
  readonly log: Logger;
  /** See budgetOf(). */
  readonly forwarded: number;
  readonly closed: Promise<unknown>;
  /** The name of the limit in the log. */
  readonly subject?: string;
}

/**
 * Lowers the setting whenever it does not fit. Returns a function for the highest value that a user
 * may set. The node must have declared its listeners and links.
 */
export function fitMaxClients(parts: MaxClientsParts): () => number {
  const { settings, log, forwarded, closed, subject = "maxclients" } = parts;
  const limit = descriptorLimit();
  const explicitClients = parts.isExplicit ? settings.get("maxClients") : 0;
  const own = { hasLinks: false, hasOperators: false, explicitClients };
  let isLowering = false;
  const adjust = () => {
    const needs = { ...processNeeds(), explicitClients: own.explicitClients };
    const wanted = settings.get("maxClients");
    const usual = budgetOf(limit.value, forwarded, { ...needs, explicitClients: 0 }).clients;
    if (wanted <= usual) return;
    const maxclients = budgetOf(limit.value, forwarded, needs).clients;
    const fields = { maxclients, descriptors: limit.value };
    const remedy = `For ${wanted} clients, raise the limit (ulimit -n, LimitNOFILE) to ${limitFor(wanted, forwarded, needs)}.`;
    if (wanted <= maxclients) {
      log.info(
        `${subject} leaves only a small reserve of the ${limit.value} file descriptors that the process may open. ${remedy}`,
        fields,
      );
      return;
    }
    if (own.explicitClients !== 0) own.explicitClients = maxclients;
    isLowering = true;
    settings.impose("maxClients", maxclients);
    isLowering = false;
    log[maxclients < wanted * WARNING_SHARE ? "warn" : "info"](
      `${subject} was lowered from ${wanted} to ${maxclients}, because the process may open only ${limit.value} file descriptors, and reserves some for files and other connections. ${remedy}`,
      fields,
    );
  };
  declareNeeds(own, closed);
  adjust();
  settings.onChange("maxClients", (value) => {
    if (isLowering) return;
    own.explicitClients = value;
    adjust();
  });
  limit.listeners.add(adjust);
  void closed.then(() => limit.listeners.delete(adjust));
  return () => {
    limit.read();
    return mostClients(limit.value, processNeeds());
  };
}
