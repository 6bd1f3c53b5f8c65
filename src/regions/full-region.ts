/** Adds the region and a remedy to the OOM errors of the kernel. */
import { JSON_TYPE } from "../doors/http-api/formats.ts";
import { REAL_LIMIT } from "../store/capacity.ts";
import type { RegionName } from "./places.ts";

/** Returns any other error unchanged. */
export function explainFull(error: string, region: RegionName): string {
  if (!error.includes("OOM command not allowed")) return error;
  // The kernel's remedy for the ceiling does not apply to a region, which holds all keys.
  const [start, ofCeiling] = error.split(REAL_LIMIT);
  const ofData = ofCeiling === undefined ? "maxMemoryBytes" : "ceilingBytes";
  const limit = error.includes("isolateMemoryBytes") ? "isolateMemoryBytes" : ofData;
  return `${start} The region ${region} is full, and no other region runs its writes. Delete keys, or raise ${limit}`;
}

/** Matches the text of each error. It cannot match within a value, whose quotes are escaped. */
const ERROR_TEXT = /(?<=\{"error":")[^"\\]*(?=")/g;

/** Applies explainFull() to the errors in a response of the HTTP API. */
export async function explainFullIn(response: Response, region: RegionName): Promise<Response> {
  if (response.headers.get("content-type") !== JSON_TYPE) return response;
  const body = (await response.text()).replace(ERROR_TEXT, (error) => explainFull(error, region));
  return new Response(body, response);
}
