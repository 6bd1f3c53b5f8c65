/** What NodeClient.subscribe() takes and tells. */
import { typeName } from "../base/type-name.ts";
import { type OptionReaders, readOptions, readSignal } from "./call-options.ts";
import { badArgument } from "./not-sent.ts";

/** What is listened to: channels by name, all that fit a pattern, or both. */
export interface SubscribeOptions {
  readonly channels?: string | readonly string[];
  /** Patterns of Redis, such as "news:*". */
  readonly patterns?: string | readonly string[];
  /** Ends the subscription. */
  readonly signal?: AbortSignal;
}

/** What somebody has published. */
export interface Message {
  readonly channel: string;
  readonly message: Uint8Array;
  /** The pattern that the channel fits, where the message comes for that. */
  readonly pattern?: string;
}

/** As it was when it was asked for. */
export interface Subscriptions {
  readonly channels: readonly string[];
  readonly patterns: readonly string[];
  readonly signal: AbortSignal | undefined;
}

/** `given`: the options, or channels alone. Throws RingletError BAD_ARGUMENT. */
export function readSubscribeOptions(
  given: string | readonly string[] | SubscribeOptions,
): Subscriptions {
  const isNames = typeof given === "string" || Array.isArray(given);
  const options = isNames ? { channels: given } : (given as SubscribeOptions);
  const { channels, patterns, signal } = readOptions<SubscribeOptions>(options, READERS);
  const read = { channels: [channels ?? []].flat(), patterns: [patterns ?? []].flat(), signal };
  if (read.channels.length + read.patterns.length === 0) {
    throw badArgument("give a channel or a pattern to subscribe to");
  }
  return read;
}

function readNames(given: unknown, name: string): readonly string[] {
  const names: unknown[] = Array.isArray(given) ? given : [given];
  const other = names.find((each) => typeof each !== "string");
  if (other === undefined) return names as string[];
  throw badArgument(`${name} must be text, not ${typeName(other)}`);
}

const READERS: OptionReaders<SubscribeOptions> = {
  channels: readNames,
  patterns: readNames,
  signal: readSignal,
};
