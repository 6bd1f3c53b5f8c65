/** The protocol with which a Worker passes the requests and calls of clients to a region. */
import type { RequestKind } from "../../../regions/request-kind.ts";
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
