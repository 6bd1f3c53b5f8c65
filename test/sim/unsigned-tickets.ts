/** Tickets without a signature, because WebCrypto does not run in simulated time. */
import { RingletError } from "../../src/base/errors.ts";
import { readGrant } from "../../src/engine/permissions/grant.ts";
import type { Ticket, Tickets } from "../../src/server/tickets/tickets.ts";

/** Returns a ticket. `ringlet` holds its permissions, and `expiresAt` is in ms since the epoch. */
export function unsignedTicket(sub: string, ringlet: object, expiresAt: number): string {
  const claims = btoa(JSON.stringify({ sub, exp: expiresAt / 1000, ringlet }));
  return `eyJ9.${claims.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "")}.x`;
}

export const UNSIGNED_TICKETS = {
  holds: ({ expiresAt }: Ticket, now: number) => now < expiresAt,
  read: async (text: string, now: number) => {
    const claims = atob(text.split(".")[1]!.replaceAll("-", "+").replaceAll("_", "/"));
    const { sub, exp, ringlet } = JSON.parse(claims);
    if (now >= exp * 1000) throw new RingletError("TICKET_EXPIRED", "the ticket has expired");
    return { subject: sub, expiresAt: exp * 1000, grant: readGrant(ringlet), print: "" };
  },
} as unknown as Tickets;
