// Parses the arguments that RINGLET SYNC and RINGLET COPY share.

import {
  DIGEST_BYTES,
  MAX_PAGE_KEYS,
  MAX_PAGE_PREFIXES,
  SYNC_ERROR,
} from "../../../store/changes/sync-protocol.ts";
import { CommandError } from "../../../store/command.ts";
import { readCount } from "../../offline/device-steps.ts";
import type { FeedShare } from "../../offline/prefix-feed.ts";
import type { SessionCall } from "../../session-command.ts";

/** The most memory that the keys of a feed may take, whatever limit its receiver asks for. */
const MAX_SHARE_BYTES = 256 * 1024 * 1024;

/** Reads `max-bytes` and the prefixes, between which the digests are. Throws CommandError. */
export function readShare(call: SessionCall, firstPrefix: number): FeedShare {
  const { session, args } = call;
  const length = args.length - firstPrefix;
  if (length > MAX_PAGE_PREFIXES) {
    throw new CommandError(
      `${SYNC_ERROR.tooLarge} a page or replica may have at most ${MAX_PAGE_PREFIXES} prefixes`,
    );
  }
  const maxBytes = Math.min(readCount(call, firstPrefix - 2, "max-bytes", 1), MAX_SHARE_BYTES);
  const prefixes = Array.from({ length }, (_, at) => args.text(firstPrefix + at));
  return { database: session.database, prefixes, maxBytes };
}

/** Returns its argument. Throws CommandError. */
export function checkDigests(digests: Uint8Array): Uint8Array {
  const count = digests.length / DIGEST_BYTES;
  if (!Number.isInteger(count)) {
    throw new CommandError(`ERR each digest must have ${DIGEST_BYTES} bytes`);
  }
  if (count > MAX_PAGE_KEYS) {
    throw new CommandError(
      `${SYNC_ERROR.tooLarge} a page or replica may hold at most ${MAX_PAGE_KEYS} keys`,
    );
  }
  return digests;
}
