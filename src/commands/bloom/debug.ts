// BF.DEBUG key

import { FILTER_FLAG } from "../../base/layouts/filters.ts";
import { itemsOf } from "../../store/bloom/header.ts";
import type { Command } from "../../store/command.ts";
import { fullText } from "../score-text.ts";
import { FILTER_FACTS, requireFilter } from "./stored-filter.ts";

export const bfDebug: Command = {
  ...FILTER_FACTS,
  name: "bf.debug",
  arity: 2,
  syntax: "key",
  flags: ["readonly", "fast"],
  complexity: "O(N), N being the number of layers",
  summary: "Describes the layers of a Bloom filter.",
  run(call) {
    const { reply } = call;
    const header = requireFilter(call);
    const width = header.flags & FILTER_FLAG.wideHash ? 64 : 32;
    reply.array(1 + header.layers.length);
    reply.bulk(`size:${itemsOf(header)}`);
    for (const { bytes, hashes, capacity, items, errorRate } of header.layers) {
      reply.bulk(
        `bytes:${bytes} bits:${bytes * 8} hashes:${hashes} hashwidth:${width} capacity:${capacity} size:${items} ratio:${fullText(errorRate, 6)}`,
      );
    }
  },
};
