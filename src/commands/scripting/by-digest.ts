// Expands scripts that clients name by digest. A node that forwards a script sends its source,
// because the receiver may not have it.

import { fromLatin1, latin1 } from "../../base/latin1.ts";

/** Returns the script with a lower-case digest, or undefined if this node does not have it. */
export type CodeOf = (digest: string) => Uint8Array | undefined;

/** Returns a word as text in lower case. */
type Decode = (word: Uint8Array) => string;

const lowerCaseOf: Decode = (word) => latin1(word).toLowerCase();

/** The name prefix of the commands that identify a script by its digest. */
const BY_DIGEST = "evalsha";
const DIGEST_BYTES = 40;
const [EVAL, EVAL_RO] = [fromLatin1("eval"), fromLatin1("eval_ro")];

/**
 * Returns the lower-case digest in EVALSHA or EVALSHA_RO. Returns undefined for any other command,
 * or if there is no digest.
 */
function digestIn([name, digest]: readonly Uint8Array[], decode: Decode): string | undefined {
  if (digest?.length !== DIGEST_BYTES || name!.length > BY_DIGEST.length + 3) return undefined;
  const word = lowerCaseOf(name!);
  return word === BY_DIGEST || word === `${BY_DIGEST}_ro` ? decode(digest) : undefined;
}

/**
 * Rewrites EVALSHA as EVAL, which any node can run. A command with an unknown digest is unchanged.
 */
export function withCode(
  words: readonly Uint8Array[],
  codeOf: CodeOf | undefined,
  decodeDigest = lowerCaseOf,
): readonly Uint8Array[] {
  const digest = digestIn(words, decodeDigest);
  const code = digest === undefined ? undefined : codeOf?.(digest);
  if (code === undefined) return words;
  const expanded = words.slice();
  expanded[0] = words[0]!.length === BY_DIGEST.length ? EVAL : EVAL_RO;
  expanded[1] = code;
  return expanded;
}
