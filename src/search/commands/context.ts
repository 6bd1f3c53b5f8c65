// What the handler of an FT.* command receives.

import type { Settings } from "../../base/settings/settings.ts";
import type { LongReply } from "../../store/slices/steps.ts";
import type { Cursors } from "../aggregate/cursors.ts";
import type { ByteString, IndexDefinition } from "../definition.ts";
import type { SearchSource, Work } from "../source.ts";

export interface SearchContext {
  /** All arguments, starting with the command's name. */
  readonly words: readonly ByteString[];
  readonly reply: LongReply;
  readonly source: SearchSource;
  readonly database: number;
  readonly cursors: Cursors;
  readonly settings: Settings;
}

/** Writes the reply of a command, or throws CommandError before it has written anything. */
export type Handler = (context: SearchContext) => Work<void>;

/** Returns the index that the first argument names, or throws the error of `missing`. */
export function* namedIndex(
  { words, source }: SearchContext,
  missing: (name: ByteString) => Error,
): Work<IndexDefinition> {
  const name = words[1]!;
  const index = yield* source.find(name);
  if (index === undefined) throw missing(name);
  return index;
}
