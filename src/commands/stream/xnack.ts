// XNACK key group SILENT | FAIL | FATAL IDS numids id [id …] [RETRYCOUNT count] [FORCE]

import { listOf } from "../../base/list-of.ts";
import { type Call, type Command, CommandError, ONE_KEY } from "../../store/command.ts";
import { readInteger } from "../parse.ts";
import { SINCE_VERSION_8 } from "../since-version-8.ts";
import { Group, MAX_DELIVERIES, PENDING_BYTES, type PendingEntry } from "./groups.ts";
import { readId, type StreamId } from "./ids.ts";
import { noGroup } from "./no-group.ts";
import { StreamValue } from "./stream-value.ts";

export const xnack: Command = {
  ...SINCE_VERSION_8,
  name: "xnack",
  arity: -7,
  syntax:
    "key group <SILENT | FAIL | FATAL> IDS numids:integer id [id ...] [RETRYCOUNT count] [FORCE]",
  flags: ["write", "fast"],
  keys: ONE_KEY,
  group: "stream",
  since: "8.8.0",
  complexity: "O(N), N being the pending entries of the group",
  summary:
    "Releases pending entries from their consumers, so that any consumer can claim them at once.",
  run: release,
};

type Adjust = (deliveries: number) => number;

/** The effect of each mode on an entry's delivery count. */
const MODES: ReadonlyMap<string, Adjust> = new Map<string, Adjust>([
  ["silent", (count) => (count === MAX_DELIVERIES ? count : Math.max(0, count - 1))],
  ["fail", (count) => count],
  ["fatal", () => MAX_DELIVERIES],
]);

/** The memory reserved for the group and its consumers, in addition to the pending entries. */
const MARGIN_BYTES = 4096;

function release(call: Call): void {
  const { args, reply } = call;
  const stream = StreamValue.at(call, 1);
  const group = stream && Group.find(stream, args.text(2));
  if (stream === undefined || group === undefined) throw noGroup(args);
  const adjust = MODES.get(args.word(3));
  if (adjust === undefined) throw new CommandError("ERR mode must be SILENT, FAIL, or FATAL");
  const { ids, retryCount, force } = readOptions(call);
  if (!stream.makeRoom(MARGIN_BYTES + ids.length * PENDING_BYTES)) throw noGroup(args);
  const held = new Map<StreamId, PendingEntry>();
  const released = new Map<StreamId, number>();
  let count = 0;
  for (const id of ids) {
    const entry = group.findPending(id);
    if (entry !== undefined) held.set(id, entry);
    else if (!force || !stream.has(id)) continue;
    // As in Redis, a repeated ID is released and counted again.
    const deliveries = retryCount ?? adjust(released.get(id) ?? entry?.deliveries ?? 0);
    released.delete(id);
    released.set(id, deliveries);
    count++;
  }
  group.release(Array.from(released, ([id, deliveries]) => ({ id, deliveries })));
  group.countOut([...held.values()]);
  if (count > 0) stream.changed();
  reply.integer(count);
}

function readOptions({ args }: Call) {
  let first = 0;
  let count = 0;
  let retryCount: number | undefined;
  let force = false;
  for (let at = 4; at < args.length; at++) {
    const word = args.word(at);
    const hasValue = at + 1 < args.length;
    if (word === "force") force = true;
    else if (word === "retrycount" && hasValue) {
      retryCount = Number(readInteger(args, ++at));
      if (retryCount < 0) throw new CommandError("ERR Invalid RETRYCOUNT value, must be >= 0");
    } else if (word === "ids" && hasValue) {
      count = Number(readInteger(args, ++at, invalidCount));
      if (count < 1) throw invalidCount();
      first = at + 1;
      at += count;
      if (at >= args.length) throw new CommandError("ERR number of IDs doesn't match numids");
    } else throw new CommandError(`ERR Unrecognized XNACK option '${args.text(at)}'`);
  }
  if (count === 0) throw new CommandError("ERR syntax error, expected IDS keyword");
  return { ids: listOf(count, (i) => readId(args, first + i)), retryCount, force };
}

const invalidCount = () => new CommandError("ERR numids must be a positive integer");
