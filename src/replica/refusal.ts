/** Explains why a client has no copy, and decides when it asks again. */
import { RingletError } from "../base/errors.ts";
import { isPermanent } from "../client/stream-client.ts";
import { MAX_PAGE_KEYS, SYNC_ERROR } from "../store/changes/sync-protocol.ts";
import type { ReplicaSettings } from "./replica-options.ts";

/** Returns the error for the application, or undefined if the failure is temporary. */
export function refusalOf(
  cause: RingletError,
  { maxBytes }: ReplicaSettings,
): RingletError | undefined {
  if (!isPermanent(cause)) return undefined;
  const refusal = (code: string, reason: string) =>
    new RingletError(code, `the replica has no copy, so all reads go to the server: ${reason}`, {
      cause,
    });
  if (cause.code === SYNC_ERROR.tooLarge) {
    return refusal(
      cause.code,
      `the keys under its prefixes exceed ${maxBytes} bytes or ${MAX_PAGE_KEYS} keys. Use narrower prefixes, or raise "maxBytes"`,
    );
  }
  if (/^ERR unknown (sub)?command/.test(cause.message)) {
    return refusal(
      SYNC_ERROR.unsupported,
      "the server does not have RINGLET COPY. Upgrade it, or enable the command",
    );
  }
  // Sharded Durable Objects refuse the command before it reaches a node.
  if (cause.code === "CROSSSLOT") return refusal(SYNC_ERROR.unsupported, "the store has shards");
  return refusal(cause.code, cause.message.replace(/^(NOSYNC|ERR) /, ""));
}

/** Returns true if asking again is expensive for the server, or will hardly succeed soon. */
export const isLasting = ({ code }: RingletError): boolean =>
  code === SYNC_ERROR.tooLarge || code === SYNC_ERROR.unsupported;
