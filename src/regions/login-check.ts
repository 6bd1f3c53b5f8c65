/** Checks the credentials of an HTTP request without a node, so that a refusal loads no data. */
import type { Advice } from "../base/advice.ts";
import { messageOf } from "../base/errors.ts";
import { latin1 } from "../base/latin1.ts";
import { sameBytes } from "../base/same-bytes.ts";
import { secretOf } from "../doors/http-api/door.ts";
import { looksLikeTicket } from "../server/tickets/ticket-shape.ts";
import type { Tickets } from "../server/tickets/tickets.ts";

export interface LoginRules {
  readonly password: string;
  readonly protectedMode: boolean;
  readonly tickets: Tickets | undefined;
  readonly advice: Advice;
}

const TEXT = new TextEncoder();

/** Resolves to the error with which a node would refuse the request's client, if there is one. */
export async function loginError(
  request: Request,
  { password, protectedMode, tickets, advice }: LoginRules,
  now: number,
): Promise<string | undefined> {
  if (password === "" && tickets === undefined) {
    if (!protectedMode) return undefined;
    return `DENIED this node has no password. ${advice.setPassword}`;
  }
  const given = secretOf(request);
  if (given === undefined) return "NOAUTH Authentication required.";
  const secret = typeof given === "string" ? TEXT.encode(given) : given;
  const text = latin1(secret);
  if (tickets !== undefined && looksLikeTicket(text)) {
    return tickets.read(text, now).then(
      () => undefined,
      (error) => `WRONGPASS ${messageOf(error)}`,
    );
  }
  const accepted = password === "" ? [] : [password, `default:${password}`];
  if (accepted.some((one) => sameBytes(TEXT.encode(one), secret))) return undefined;
  return "WRONGPASS invalid username-password pair or user is disabled.";
}
