/**
 * Detects stream commands that implicitly create a consumer, for the xgroup-createconsumer event.
 */

import { groupHasConsumer } from "../../commands/stream/group-elements.ts";
import { readStreamOptions } from "../../commands/stream/read-options.ts";
import { StreamValue } from "../../commands/stream/stream-value.ts";
import type { Arguments } from "../../store/arguments.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";

export const MAKE_CONSUMERS: ReadonlySet<string> = new Set(["xautoclaim", "xclaim", "xreadgroup"]);

/**
 * Returns true if the stream already has the consumer that the command names. Throws the same
 * CommandError as the command would.
 */
export function hasConsumer(
  store: EmbeddedStore,
  { database, key }: { readonly database: number; readonly key: Uint8Array },
  args: Arguments,
): boolean {
  const { name, consumer } =
    args.word(0) === "xreadgroup"
      ? readStreamOptions(args, "xreadgroup", store).group!
      : { name: args.text(2), consumer: args.text(3) };
  const stream = StreamValue.peek(store, database, key);
  return stream !== undefined && groupHasConsumer(stream, name, consumer);
}
