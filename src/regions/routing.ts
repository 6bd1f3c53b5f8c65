/** Chooses the region that runs a request, and decides whether another region may try it next. */
import { messageOf, RingletError } from "../base/errors.ts";
import type { Runtime } from "../base/runtime.ts";
import { nearestRegion, type Position, type RegionName } from "./places.ts";
import type { RequestKind } from "./request-kind.ts";
import type { SyncToken } from "./sync-token.ts";
import { withTimeout } from "./timeout.ts";

export interface RoutingRules {
  readonly regions: readonly RegionName[];
  readonly primary: RegionName;
  readonly writes: "primary" | "nearest";
}

export interface Routed<T> {
  readonly kind: RequestKind;
  readonly token: SyncToken;
  /** The position of the client, or "primary" if it has asked for the primary. */
  readonly from: Position | "primary" | undefined;
  /**
   * Sends the request to a region. Rejects with RingletError if the region has run nothing, and
   * with any other error if the outcome is unknown.
   */
  send(region: RegionName): Promise<T>;
}

/** How long a region may take to answer a request that does not block, in ms. */
const READ_TIMEOUT_MS = 10_000;
const WRITE_TIMEOUT_MS = 30_000;

/** Runs a request, and asks each region at most once. Rejects with RingletError. */
export async function route<T>(
  rules: RoutingRules,
  request: Routed<T>,
  runtime: Pick<Runtime, "after">,
): Promise<T> {
  const { regions, primary } = rules;
  const { kind, from, token } = request;
  const ask = async (region: RegionName) => {
    const timeoutMs = kind.writes ? WRITE_TIMEOUT_MS : READ_TIMEOUT_MS;
    try {
      const answer = request.send(region);
      return await (kind.blocks ? answer : withTimeout(runtime, timeoutMs, answer));
    } catch (error) {
      throw error instanceof RingletError ? error : unreachable(region, primary, kind, error);
    }
  };
  if (from === "primary" || (kind.writes && rules.writes === "primary")) return ask(primary);

  const alternativesAfter = ({ code, cause }: RingletError): readonly RegionName[] => {
    // The same load would overload the primary, and so stop the writes of all regions.
    if (isOverloaded(cause)) return [];
    if (code === "REGION_ELSEWHERE") return [primary];
    // The region of the client's last write has waited for all its earlier writes.
    if (code === "REGION_BEHIND") return [...token.keys()].slice(-1);
    return code === "REGION_UNREACHABLE" && !kind.writes ? [primary, ...regions] : [];
  };
  const untried = new Set(regions);
  let region: RegionName | undefined = nearestRegion(regions, from) ?? primary;
  let reported: RingletError | undefined;
  while (region !== undefined) {
    untried.delete(region);
    try {
      return await ask(region);
    } catch (thrown) {
      const error = thrown as RingletError;
      // The earlier error has the remedy, unless this attempt may have written.
      if (reported?.code === "REGION_BEHIND") throw kind.writes ? error : reported;
      if (reported === undefined || error.code !== "REGION_ELSEWHERE") reported = error;
      region = alternativesAfter(error).find((other) => untried.has(other));
    }
  }
  throw reported;
}

/** Returns true for the error with which Cloudflare refuses a request to an overloaded object. */
const isOverloaded = (error: unknown): boolean =>
  (error as { overloaded?: unknown } | undefined)?.overloaded === true;

function unreachable(region: RegionName, primary: RegionName, kind: RequestKind, cause: unknown) {
  const subject = region === primary ? `the primary region, ${region},` : `the region ${region}`;
  const outcome = kind.writes
    ? "The commands may have been run, and were sent to no other region. Try again if they are safe to repeat"
    : "Nothing was changed. Try again";
  const message = isOverloaded(cause)
    ? `${subject} is overloaded (${messageOf(cause)}). ${outcome}, after a pause`
    : `${subject} did not answer (${messageOf(cause)}). ${outcome}`;
  return new RingletError("REGION_UNREACHABLE", message, { cause });
}
