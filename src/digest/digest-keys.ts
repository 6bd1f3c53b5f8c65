// Runs MDIGEST. The kernel digests ordinary keys in batches. From the first large value on, the
// command continues in steps.

import { DIGEST_AT } from "../base/layouts/digests.ts";
import { RespWriter } from "../codec/resp-writer.ts";
import type { Call } from "../store/command.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { LongReply, Steps } from "../store/slices/steps.ts";
import { encodeDigest, type StoredDigest } from "./key-digest.ts";
import { digestNow, KeyDigester, STEP_WORK } from "./stored-digest.ts";

/** The work that the kernel may do before the command continues in steps. */
const FIRST_WORK = 8 * STEP_WORK;
/** The units of work for a key that the host digests, and for each of its bytes. */
const HOST_KEY_WORK = 4096;
const HOST_BYTE_WORK = 8;
/** The items of this many keys fit into the scratch area. */
const BATCH_KEYS = 2000;
/** The kernel writes the items without a field expiry, each with "$26\r\n" and a line end. */
const ITEM_BYTES = DIGEST_AT.fieldExpiry + 7;

export function digestKeys(call: Call): void {
  const { args, database, store } = call;
  const { types } = store;
  const { protocol } = call.reply;
  const items = new RespWriter();
  items.protocol = protocol;
  items.keepsAll = true;
  items.expect(args.length * ITEM_BYTES);
  items.array(args.length - 1);
  let index = 1;
  for (let work = FIRST_WORK; index < args.length;) {
    const end = Math.min(args.length, index + BATCH_KEYS);
    const area = store.reserveScratch((BATCH_KEYS + 1) * ITEM_BYTES);
    index = types.digestKeys(database.index, args.address, index, end, area, work, protocol);
    items.raw(store.memory.bytes.subarray(area, types.digestReached() >>> 0));
    work = types.digestWorkLeft();
    if (index === end) continue;
    const entry = database.peek(call.key(index));
    const bytes = entry === 0 ? 0 : database.length(entry) + database.objectBytes(entry);
    work -= HOST_KEY_WORK + HOST_BYTE_WORK * bytes;
    if (work <= 0) break;
    writeItem(items, digestNow(store, database.index, args.bytes(index++)));
  }
  if (index === args.length) {
    call.reply.raw(items.view());
    return;
  }
  const keys: Uint8Array[] = [];
  for (; index < args.length; index++) {
    // The lookups of the later steps do not count as hits or misses.
    database.peek(call.key(index));
    keys.push(args.bytes(index));
  }
  call.goOn({ steps: (reply) => inSteps(store, database.index, keys, items, reply) });
}

function* inSteps(
  store: EmbeddedStore,
  database: number,
  keys: readonly Uint8Array[],
  items: RespWriter,
  reply: LongReply,
): Steps {
  for (const key of keys) {
    yield;
    const digester = KeyDigester.begin(store, database, key);
    // If the kernel has needed the memory of the held value, the current value takes one step.
    writeItem(items, digester && ((yield* digester.steps()) ?? digestNow(store, database, key)));
  }
  reply.raw(items.view());
}

function writeItem(items: RespWriter, digest: StoredDigest | undefined): void {
  if (digest === undefined) items.null();
  else items.bulk(encodeDigest(digest));
}
