// Checks whether a node can store the contents of an RDB file. The node itself is asked, so that
// the answer is right for rings, strict databases and backends.

import { shownKey } from "../../base/shown-key.ts";
import { errorOf } from "../../native-snapshot/commands/reply-values.ts";
import { sealPayload } from "../../rdb/payload.ts";
import { RdbOutput } from "../../rdb/rdb-output.ts";
import { TYPE, versionOf } from "../../rdb/value-types.ts";
import { writeRest } from "../../rdb/write-stream.ts";
import { FILTER_TYPE } from "../../store/bloom/type.ts";
import { howToGetDatabase } from "../../store/count-databases.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { typeNamed } from "../../store/types/registry.ts";
import { ImportError } from "./import-error.ts";
import type { RdbContents } from "./look-through.ts";
import type { NodeConnection } from "./node-connection.ts";

const PROBE_KEY = "ringlet:import:probe";
const NO_SUCH_FILTER = "ERR not found";
/** The size of a command without its key and its longest argument: see commands-of.ts. */
const COMMAND_MARGIN_BYTES = 1024;

export const misfit = (reason: string, withoutData?: string): ImportError =>
  new ImportError("RDB_DOES_NOT_FIT", reason, withoutData);

/** Checks the supported keys, except for their memory. Rejects with RdbError RDB_DOES_NOT_FIT, with nothing changed. */
export async function requireFit(node: NodeConnection, contents: RdbContents): Promise<void> {
  // The highest database comes first, so that a refusal names the number that the file needs.
  for (const [database, features] of [...contents.databases].sort(
    ([one], [other]) => other - one,
  )) {
    const refusal = errorOf(await node.probe("SELECT", database));
    if (refusal !== undefined) {
      const advice = refusal.endsWith("out of range") ? `. ${howToGetDatabase(database)}` : "";
      throw misfit(`it has keys in database ${database}, and the node says: ${refusal}${advice}`);
    }
    for (const [feature, key] of features) {
      const probe = probeOf(feature);
      const reason = probe && errorOf(await node.probe(...probe));
      if (!reason || reason === NO_SUCH_FILTER) continue;
      throw misfit(
        `database ${database} cannot store the key ${shownKey(key)}: ${reason}`,
        `database ${database} does not support the feature "${feature}". Upgrade all members`,
      );
    }
    if (!features.has("stream")) continue;
    for (const type of contents.streamTypes) {
      const reason = await streamRefusal(node, type);
      if (reason === undefined) continue;
      throw misfit(
        `its streams are in the format of RDB version ${versionOf(type)}, and the node says: ${reason}. Upgrade all members, or the backend`,
      );
    }
  }
  await requireLength(node, contents);
}

/** Returns a read command that fails in a database that does not have a feature. */
function probeOf(feature: string): readonly string[] | undefined {
  if (feature === "expiring field") return ["HTTL", PROBE_KEY, "FIELDS", "1", "field"];
  // A Valkey backend can have Bloom filters, but not their chunks.
  if (feature === FILTER_TYPE.name) return ["BF.SCANDUMP", PROBE_KEY, "0"];
  const name = typeNamed(feature)?.probe;
  return name === undefined ? undefined : [name, PROBE_KEY];
}

/** Returns the newest encoding of streams that the node reads in all databases with streams. */
export async function newestStreamType(node: NodeConnection): Promise<number> {
  const types = [TYPE.stream5, TYPE.stream3];
  let hasStreams = false;
  // Ring databases and strict databases can differ, so every database must accept the encoding.
  for (let database = 0; database < DATABASES && (await node.trySelect(database)); database++) {
    if ((await streamRefusal(node, TYPE.stream2)) !== undefined) continue;
    hasStreams = true;
    while (types.length > 0 && (await streamRefusal(node, types[0]!)) !== undefined) types.shift();
  }
  return (hasStreams ? types[0] : undefined) ?? TYPE.stream2;
}

/** Restores an empty stream that has expired, which checks the encoding and creates no key. */
async function streamRefusal(node: NodeConnection, type: number): Promise<string | undefined> {
  // Every server that has streams reads their first encoding.
  if (type === TYPE.stream1) return undefined;
  const zero = new Uint8Array(16);
  const output = new RdbOutput().u8(type).length(0);
  const empty = { length: 0, added: 0, firstId: zero, lastId: zero, maxDeletedId: zero };
  writeRest(output, type, { ...empty, groups: [] });
  const payload = sealPayload(output, versionOf(type));
  return errorOf(await node.probe("RESTORE", PROBE_KEY, 1, payload, "ABSTTL"));
}

async function requireLength(node: NodeConnection, { longest }: RdbContents): Promise<void> {
  const { key, bytes } = longest;
  for (const [setting, option, margin] of [
    ["proto-max-bulk-len", "maxBulkBytes", 0],
    ["client-query-buffer-limit", "maxRequestBytes", key.length + COMMAND_MARGIN_BYTES],
    ["max-frame", "maxFrameBytes", key.length + COMMAND_MARGIN_BYTES],
  ] as const) {
    if (setting === "max-frame" && (await node.info("ring")).get("ring_enabled") !== "1") continue;
    const limit = Number(await node.setting(setting));
    if (!(limit > 0) || bytes + margin <= limit) continue;
    const name = (await node.isObject()) ? `${option} in its options` : `--${setting}`;
    const problem = `has ${bytes} bytes, and the node accepts at most ${limit - margin}: give it a higher ${name}`;
    throw misfit(`the value of ${shownKey(key)} ${problem}`, `a value ${problem}`);
  }
}
