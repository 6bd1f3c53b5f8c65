/** The protocol with which a Worker passes the requests and calls of clients to a region. */
import type { RequestKind } from "../../../regions/request-kind.ts";
import type { RoutingRules } from "../../../regions/routing.ts";
import type { SyncToken } from "../../../regions/sync-token.ts";
import type { CallOutcome, ObjectCall } from "../object-calls.ts";

/** The request header with the RequestKind as JSON. A request that has it cannot open a link. */
export const KIND_HEADER = "ringlet-kind";

/** The response header that names the region that has run the request. */
export const SERVED_BY_HEADER = "ringlet-region";

/** The response header with a Refusal as percent-encoded JSON. A response to HEAD has no body. */
export const REFUSAL_HEADER = "ringlet-refusal";

/** The RingletError of a region that has run nothing. */
export interface Refusal {
  readonly code: string;
  readonly message: string;
}

export interface Served<T> {
  readonly result: T;
  readonly token: SyncToken;
}

/** The RPC method for the calls of Store.nearest() and Store.primary(). */
export interface RoutedCalls {
  ringletRouted(
    call: ObjectCall,
    kind: RequestKind,
    token: SyncToken,
  ): Promise<Served<CallOutcome> | Refusal>;
}

/** The request header in which storeClient() states its own copy of the routing options. */
export const ROUTING_HEADER = "ringlet-routing";

export const routingText = ({ primary, writes }: RoutingRules): string => `${primary} ${writes}`;

/**
 * Refuses a request whose client would write in other regions than the store allows, because locks
 * would then have several holders. Returns undefined for all other requests.
 */
export function refuseRouting(request: Request, rules: RoutingRules): Refusal | undefined {
  const assumed = request.headers.get(ROUTING_HEADER);
  const allowed = [routingText(rules), routingText({ ...rules, writes: "primary" })];
  if (assumed === null || allowed.includes(assumed)) return undefined;
  const message =
    "nothing was run: give storeClient() the same options primary and writes as regionalObject()";
  return { code: "BAD_SETTING", message };
}
