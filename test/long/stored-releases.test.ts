// Data directories that killed nodes of every earlier release have left, opened by this build.
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { SILENT } from "../../src/base/logger.ts";
import { LATEST_RING_FORMAT } from "../../src/base/ring-format.ts";
import { createNode } from "../../src/runtime/node/create-node.ts";
import { breadth } from "../breadth.ts";
import type { Command } from "../fill.ts";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { senderTo } from "../system/helpers/full-node.ts";
import { startNode } from "../system/helpers/harness.ts";
import { newDirectory } from "../system/helpers/killed-under-load.ts";
import { FORMATS, PREVIOUS, RELEASES, releasedMain } from "./package/released.ts";
import {
  EXPECTED,
  READS,
  TYPE_READS,
  TYPE_WRITES,
  TYPES_EXPECTED,
  WRITES,
} from "./package/released-data.ts";
import { recordingFlag, storeAs } from "./package/stored-fixtures.ts";

/** A ring of one. */
const MEMBER = ["--datacenter", "dc", "--rack", "r1", "--tokens", "0"];
const FLAGS = { standalone: [], ring: MEMBER, strict: [...MEMBER, "--strict", "all"] };

const CASES = RELEASES.flatMap((release) =>
  (["standalone", "ring", "strict"] as const).map((mode) => ({ release, mode })),
).filter(({ release, mode }) => mode !== "strict" || FORMATS[release].logVersion > 0);

type Case = (typeof CASES)[number];

/**
 * Returns true if the first start ends with SIGKILL, which needs a process. By default, that applies
 * to the previous release, and to the oldest directory of each mode, which needs every conversion.
 */
function isKilled({ release, mode }: Case): boolean {
  const oldest = CASES.find((other) => other.mode === mode)!.release;
  return breadth(release === oldest || release === PREVIOUS.release, true);
}

/** Opens a directory in this process, with the options that correspond to the flags. */
async function openHere(data: string, mode: Case["mode"], peerAddress: string) {
  const cluster = { datacenter: "dc", rack: "r1", tokens: "0", listen: peerAddress };
  const node = await createNode({
    listen: "127.0.0.1:0",
    log: SILENT,
    data,
    fsync: "always",
    ...(mode !== "standalone" && { cluster }),
    ...(mode === "strict" && { strict: "all" }),
  });
  onTestFinished(() => node.close());
  return { port: node.address.port, stop: () => node.close() };
}

const SEARCH_WRITES: readonly Command[] = [
  ["FT.CREATE", "index", "ON", "JSON", "SCHEMA", "$.title", "AS", "title", "TEXT"],
  ["JSON.SET", "json", "$", '{"title":"hello"}'],
];

it.for(CASES)(
  "a $mode directory of $release opens with all its data, and accepts writes",
  async ({ release, mode }, context) => {
    const data = await newDirectory();
    const peerAddress = `127.0.0.1:${(await freePorts(1))[0]}`;
    const listen = mode === "standalone" ? [] : ["--dyn-listen", peerAddress];
    const flags = ["--data", data, "--fsync", "always", ...FLAGS[mode], ...listen];
    const { ringFormat } = FORMATS[release];
    const hasTypes = mode === "ring" ? ringFormat > 1 : release !== "4dfb69c";
    const hasSearch = ringFormat > 2;
    await storeAs(release, mode, data, async () => {
      const main = releasedMain(context, release);
      const old = await startNode({ flags, main, nodeFlags: [recordingFlag()] });
      const send = await senderTo(old);
      for (const command of WRITES) await send([command]);
      if (hasTypes) await send(TYPE_WRITES);
      if (hasSearch) await send(SEARCH_WRITES);
      await old.stop("SIGKILL");
    });

    // The second start reads what the first has converted.
    for (const start of ["1", "2"]) {
      const hasProcess = start === "1" && isKilled({ release, mode });
      const node = await (hasProcess ? startNode({ flags }) : openHere(data, mode, peerAddress));
      const send = await senderTo(node);
      expect(await send(READS)).toEqual(EXPECTED);
      if (hasTypes) expect(await send(TYPE_READS)).toEqual(TYPES_EXPECTED);
      if (hasSearch) {
        await expect
          .poll(() => send([["FT.SEARCH", "index", "hello"]]))
          .toEqual(['1,json,$,{"title":"hello"}']);
      }
      if (mode !== "standalone") {
        await expect
          .poll(async () => (await send([["INFO", "ring"]]))[0])
          .toContain(`ring_format:${LATEST_RING_FORMAT}\r\n`);
      }
      expect(await send([["INCR", "starts"]])).toEqual([start]);
      await node.stop("SIGKILL");
    }

    // The records are converted, and only the owner of the directory can read it.
    const names = readdirSync(data);
    const records = names.filter((name) => name.startsWith("ringlet."));
    expect(records).toEqual(["ringlet.mdb", "ringlet.records"]);
    expect(statSync(join(data, "ringlet.mdb")).size).toBeLessThan(4096);
    const paths = [data, ...names.map((name) => join(data, name))];
    expect(paths.filter((path) => (statSync(path).mode & 0o077) !== 0)).toEqual([]);
  },
);
