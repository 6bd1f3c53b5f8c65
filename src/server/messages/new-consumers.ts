/** Commands that make a consumer of a stream's group in passing, where it is not there yet. */
import type { Arguments } from "../../store/arguments.ts";
import { Group } from "../../store/commands/stream/groups.ts";
import { readStreamOptions } from "../../store/commands/stream/read-options.ts";
import { StreamValue } from "../../store/commands/stream/stream-value.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";

export const MAKE_CONSUMERS: ReadonlySet<string> = new Set(["xautoclaim", "xclaim", "xreadgroup"]);

/** Whether the stream at a key has the consumer that such a command names. Throws CommandError as the command would. */
export function hasConsumer(
  store: EmbeddedStore,
  { database, key }: { readonly database: number; readonly key: Uint8Array },
  args: Arguments,
): boolean {
  const { name, consumer } =
    args.word(0) === "xreadgroup"
      ? readStreamOptions(args, "xreadgroup").group!
      : { name: args.text(2), consumer: args.text(3) };
  const stream = StreamValue.peek(store, database, key);
  return stream !== undefined && Group.find(stream, name)?.findConsumer(consumer) !== undefined;
}
