// Scripts that clients name by a digest: who has others run them sends the text along, since these
// may not know it.

import { latin1 } from "../../../base/latin1.ts";

/** The script with a digest, in lower case; undefined: it is not known here. */
export type CodeOf = (digest: string) => Uint8Array | undefined;

/** What commands begin with that name a script by its digest. */
const BY_DIGEST = "evalsha";
const DIGEST_BYTES = 40;
const TEXT = new TextEncoder();

/**
 * The digest in EVALSHA and EVALSHA_RO, in lower case; undefined: it is another command, or has
 * none.
 */
function digestIn([name, digest]: readonly Uint8Array[]): string | undefined {
  if (digest?.length !== DIGEST_BYTES || name!.length > BY_DIGEST.length + 3) return undefined;
  if (!latin1(name!).toLowerCase().startsWith(BY_DIGEST)) return undefined;
  return latin1(digest).toLowerCase();
}

/** EVALSHA as EVAL, which everybody can run; what is not known stays as it is. */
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
