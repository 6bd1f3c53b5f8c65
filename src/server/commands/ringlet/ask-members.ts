// Sends a JSON request to the other members, for the subcommands that `ringlet migrate` uses.

import { RingletError } from "../../../base/errors.ts";
import type { RingPort } from "../../../cluster/ring-api.ts";

/** A member that takes longer counts as one that has not answered. */
const TIMEOUT_MS = 2000;

export const encodeJson = (value: unknown): Uint8Array =>
  new TextEncoder().encode(JSON.stringify(value));

export const decodeJson = <T>(bytes: Uint8Array): T => JSON.parse(new TextDecoder().decode(bytes));

/** Resolves to an answer for each member that is up, which is undefined if its request has failed. */
export function askMembers<Answer>(
  ring: RingPort | undefined,
  kind: number,
  question: unknown,
  timeoutMs = TIMEOUT_MS,
): Promise<(Answer | undefined)[]> {
  if (ring === undefined) return Promise.resolve([]);
  const { members, self } = ring.topology;
  const body = encodeJson(question);
  return Promise.all(
    members
      .filter((member) => member !== self && ring.isUp(member))
      .map(async (member) => {
        try {
          return decodeJson<Answer>(await ring.request(member, kind, body, timeoutMs));
        } catch (error) {
          if (error instanceof RingletError) return undefined;
          throw error;
        }
      }),
  );
}
