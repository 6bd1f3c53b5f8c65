import { RingletError } from "../../base/errors.ts";
import { formatHostPort } from "../../base/host-port.ts";
import { ENTROPY } from "../../base/layouts/codec.ts";
import { scratchFiles } from "../../runtime/node/disk/scratch-file.ts";
import { tcpTransport } from "../../runtime/node/net/tcp-transport.ts";
import { nodeRuntime } from "../../runtime/node/node-runtime.ts";
import { EntropyError } from "../../snapshot/entropy-error.ts";
import { InTurn } from "../../snapshot/in-turn.ts";
import { EntropyReceiver } from "../../snapshot/receiver.ts";
import { askNode, replyText } from "../connect/node-session.ts";
import { membersText, type Parts, streamsText } from "./channel-parts.ts";
import { withConnection } from "./connection.ts";
import { SnapshotWriter } from "./file.ts";
import { findMembers } from "./members.ts";
import type { MigrationCheck } from "./migration-check.ts";
import type { SnapshotOptions } from "./snapshot-options.ts";

/** Maximum concurrent connections during an export. A node sends its streams one at a time. */
const EXPORT_CONNECTIONS = 4;

export async function exportTo(
  file: string,
  options: SnapshotOptions,
  { codec, cipher, settings, progress }: Parts,
  migration: MigrationCheck,
): Promise<string> {
  const writer = new SnapshotWriter(file, codec, {
    cipher,
    headerBytes: settings.get("entropyHeaderBytes"),
    bufferBytes: settings.get("entropyBufferBytes"),
  });
  const countWritten = (bytes: number) => progress.count("exporting", bytes, undefined, "bytes");
  let refusal: RingletError | undefined;
  const receiver = new EntropyReceiver({
    runtime: nodeRuntime,
    codec,
    cipher,
    sink: new InTurn().sink({ take: (stream) => writer.append(stream, countWritten) }),
    openScratch: scratchFiles(""),
    allowPlain: settings.get("entropyAllowPlain"),
    limits: {
      maxConnections: EXPORT_CONNECTIONS,
      maxStreamBytes: ENTROPY.maxSnapshotBytes,
      maxStagedBytes: EXPORT_CONNECTIONS * ENTROPY.maxSnapshotBytes,
      timeoutMs: settings.get("entropyTimeoutMs"),
    },
    taken: () => {},
    refused: (_from, error) => {
      refusal = error;
    },
  });
  try {
    const cluster = await findMembers(options, { codec, progress });
    await withConnection(options, { codec, progress }, migration.run);
    const listener = await tcpTransport().listen(options.receiveAt, (stream) =>
      receiver.accept(stream),
    );
    try {
      const { host, port } = listener;
      const command = ["RINGLET", "SNAPSHOT", "SEND", formatHostPort({ host, port })];
      const sent = { streams: 0, records: 0, bytes: 0 };
      for (const access of cluster?.members.map((member) => member.access) ?? [options]) {
        const reply = await askNode(access, command);
        if (reply instanceof RingletError) throw refusal ?? reply;
        const numbers = numbersOf(reply);
        if (numbers.divided && cluster === undefined) {
          throw new EntropyError(
            "ENTROPY_INCOMPLETE",
            "the node has only a part of the keys, and does not name the other members; nothing was written. Allow this user to run RINGLET MEMBERS",
          );
        }
        for (const name of ["streams", "records", "bytes"] as const) sent[name] += numbers[name]!;
      }
      await cluster?.requireUnmoved("nothing was written");
      await withConnection(options, { codec, progress }, migration.run);
      if (sent.streams !== writer.streams) {
        throw new EntropyError(
          "ENTROPY_SOURCE",
          `the node reported ${sent.streams} streams, but ${writer.streams} arrived; nothing was written`,
        );
      }
      writer.finish();
      const from = cluster === undefined ? "" : ` from ${membersText(cluster)}`;
      return `exported ${sent.records} records in ${streamsText(sent.streams)} (${sent.bytes} bytes)${from} to ${file}${await indexesNote(options)}${cluster ? "" : await shareNote(options)}`;
    } finally {
      receiver.close();
      await listener.close();
    }
  } catch (error) {
    writer.abandon();
    throw error;
  }
}

/** Returns a warning if the node is a ring member that stores only a part of the keys. */
async function shareNote(options: SnapshotOptions): Promise<string> {
  const reply = await askNode(options, ["RINGLET", "MEMBERS"]).catch(() => undefined);
  const racks = (Array.isArray(reply) ? reply : []).map((member) => {
    const fields = (member as unknown[]).map(replyText);
    return ["datacenter", "rack"].map((name) => fields[fields.indexOf(name) + 1]).join("/");
  });
  if (new Set(racks).size === racks.length) return "";
  const strict = await askNode(options, ["CONFIG", "GET", "strict"]).catch(() => undefined);
  if (Array.isArray(strict) && /all/i.test(replyText(strict[1]))) return "";
  return "; the file has only the keys of this member: also export the other members of its rack, or export an RDB file";
}

/** Returns a warning if the node has search indexes, because a native snapshot has only keys. */
async function indexesNote(options: SnapshotOptions): Promise<string> {
  // The file is complete by now, so the export succeeds even if the node does not answer.
  const info = await askNode(options, ["INFO", "search"]).catch(() => undefined);
  if (info === undefined || info instanceof RingletError) return "";
  if (!/^search_number_of_indexes:[1-9]/m.test(replyText(info))) return "";
  return "; a native snapshot does not include the definitions of search indexes: export an RDB file to save them";
}

/** Converts a reply of alternating names and integers into an object. */
function numbersOf(reply: unknown): Record<string, number> {
  const numbers: Record<string, number> = {};
  if (!Array.isArray(reply)) return numbers;
  for (let at = 0; at + 1 < reply.length; at += 2) {
    numbers[Buffer.from(reply[at] as Uint8Array).toString()] = Number(reply[at + 1]);
  }
  return numbers;
}
