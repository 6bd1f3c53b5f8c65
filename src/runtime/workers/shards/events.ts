/**
 * Subscribes on every shard and merges the event streams. A subscriber therefore also receives the
 * keyspace notifications of all shards, and the messages of scripts and transactions.
 */
import { FIRST_SHARD } from "./plan.ts";

/** `subscribe` sends the client's request to one shard. The stream ends when any shard's ends. */
export async function mergeEventStreams(
  count: number,
  subscribe: (shard: number) => Promise<Response>,
): Promise<Response> {
  const settled = await Promise.allSettled(Array.from({ length: count }, (_, i) => subscribe(i)));
  const responses = settled.flatMap((each) => (each.status === "fulfilled" ? [each.value] : []));
  const readers = responses.filter(({ ok }) => ok).map(({ body }) => body!.getReader());
  const cancelAll = () => {
    for (const reader of readers) reader.cancel().catch(() => {});
  };
  if (readers.length !== count) {
    cancelAll();
    const refusal = responses.find(({ ok }) => !ok);
    if (refusal !== undefined) return refusal;
    throw settled.find((each) => each.status === "rejected")!.reason;
  }
  // A write to this pipe fails when the client has disconnected.
  const { readable, writable } = new IdentityTransformStream();
  const writer = writable.getWriter();
  const copies = readers.map((reader, shard) => copyEvents(reader, writer, shard === FIRST_SHARD));
  const end = () => {
    cancelAll();
    writer.close().catch(() => {});
  };
  Promise.race(copies).then(end, end);
  return new Response(readable, responses[FIRST_SHARD]);
}

const TEXT = new TextEncoder();

/** Copies whole events. Only the first shard's confirmations and keep-alive comments are copied. */
async function copyEvents(
  reader: ReadableStreamDefaultReader<Uint8Array>,
  writer: WritableStreamDefaultWriter<Uint8Array>,
  isFirst: boolean,
): Promise<void> {
  const decoder = new TextDecoder();
  let partial = "";
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    const events = (partial + decoder.decode(value, { stream: true })).split("\n\n");
    partial = events.pop()!;
    const wanted = events.filter((event) => isFirst || /^data: p?message,/.test(event));
    if (wanted.length !== 0) await writer.write(TEXT.encode(`${wanted.join("\n\n")}\n\n`));
  }
}
