// Expands scripts that clients name by digest. A node that forwards a script sends its source,
// because the receiver may not have it.

import { latin1 } from "../../../base/latin1.ts";

/** Returns the script with a lower-case digest, or undefined if this node does not have it. */
export type CodeOf = (digest: string) => Uint8Array | undefined;

/** The name prefix of the commands that identify a script by its digest. */
const BY_DIGEST = "evalsha";
const DIGEST_BYTES = 40;
const TEXT = new TextEncoder();

/**
 * Returns the lower-case digest in EVALSHA or EVALSHA_RO. Returns undefined for any other command,
 * or if there is no digest.
 */
function digestIn([name, digest]: readonly Uint8Array[]): string | undefined {
  if (digest?.length !== DIGEST_BYTES || name!.length > BY_DIGEST.length + 3) return undefined;
  if (!latin1(name!).toLowerCase().startsWith(BY_DIGEST)) return undefined;
  return latin1(digest).toLowerCase();
}

/**
 * Rewrites EVALSHA as EVAL, which any node can run. A command with an unknown digest is unchanged.
 */
export function withCode(
  words: readonly Uint8Array[],
  codeOf: CodeOf | undefined,
): readonly Uint8Array[] {
  const digest = digestIn(words);
  const code = digest === undefined ? undefined : codeOf?.(digest);
  if (code === undefined) return words;
  const name = latin1(words[0]!).toLowerCase().replace(BY_DIGEST, "eval");
  return [TEXT.encode(name), code, ...words.slice(2)];
}
