/**
 * Loads the tickets (JWTs) that members present to each other to join groups. The files can be
 * reloaded.
 */
import { RingletError } from "../../../base/errors.ts";
import { latin1 } from "../../../base/latin1.ts";
import type { Logger } from "../../../base/logger.ts";
import { SettingError, type Settings } from "../../../base/settings/settings.ts";
import type { MemberTickets } from "../../../group/links/ticketed-links.ts";
import { readNamedFile } from "./named-file.ts";
import { loadTicketKeys, type TicketKeysFile } from "./ticket-keys.ts";

export interface MemberTicketFiles extends MemberTickets {
  /** Reloads the keys. On failure, rejects like loadMemberTickets() and keeps the old keys. */
  reload(): Promise<void>;
}

/**
 * Loads the node's ticket and the verification keys, or returns undefined if neither is configured.
 * `audiences` lists the accepted audience names. Rejects with SettingError if only one file is
 * configured, or with RingletError GROUP_TICKET_UNREADABLE, TICKET_KEYS_UNREADABLE or
 * TICKET_KEYS_BAD.
 */
export async function loadMemberTickets(
  settings: Settings,
  audiences: readonly string[],
  log: Logger,
): Promise<MemberTicketFiles | undefined> {
  const [ticket, keys] = [settings.get("groupTicketFile"), settings.get("groupTicketKeysFile")];
  if (ticket === "" && keys === "") return undefined;
  if (ticket === "" || keys === "") {
    throw new SettingError(
      ticket === "" ? "groupTicket" : "groupTicketKeys",
      "members both present and verify tickets: set both --group-ticket and --group-ticket-keys",
    );
  }
  const file = await loadTicketKeys(keys, audiences, log, "--group-ticket-keys");
  const own = () =>
    readNamedFile(ticket, "GROUP_TICKET_UNREADABLE", "--group-ticket: the file").trim();
  // The file is read again for each use, so another process may still write it.
  if (!/^[\w=-]+(?:\.[\w=-]+){2}$/.test(own())) {
    log.warn(
      `--group-ticket: ${ticket} does not contain a ticket, so the other members will refuse this one. Write one JWT into the file, without any other text.`,
    );
  }
  return { own, reload: file.reload, check: checkWith(file) };
}

const checkWith =
  ({ tickets }: TicketKeysFile): MemberTickets["check"] =>
  async (text, member, group) => {
    const ticket = await tickets.read(text, Date.now());
    const { subject, grant } = ticket;
    if (!grant.groups.has(latin1(new TextEncoder().encode(group)))) {
      throw denied(`it is not for the group ${group} ("groups" of its claim "ringlet")`);
    }
    if (subject !== undefined && subject !== member) {
      throw denied(`it is for ${subject} ("sub"), and not for ${member}`);
    }
    return { holds: () => tickets.holds(ticket, Date.now()) };
  };

const denied = (reason: string): RingletError =>
  new RingletError("TICKET_DENIED", `the ticket is refused: ${reason}`);
