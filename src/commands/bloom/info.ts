// BF.INFO key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]

import { FILTER_FLAG } from "../../base/layouts/filters.ts";
import { bytesOf, type FilterHeader, itemsOf } from "../../store/bloom/header.ts";
import { type Command, CommandError, wrongArity } from "../../store/command.ts";
import { FILTER_FACTS, requireFilter } from "./stored-filter.ts";

/** The bytes that Redis reports for a filter and for each layer, in addition to the bits. */
const OVERHEAD_BYTES = { filter: 32, layer: 64 } as const;

export const bfInfo: Command = {
  ...FILTER_FACTS,
  name: "bf.info",
  arity: -2,
  syntax: "key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]",
  flags: ["readonly", "fast"],
  complexity: "O(1)",
  summary: "Returns the parameters and the size of a Bloom filter.",
  run(call) {
    const { args, reply } = call;
    if (args.length > 3) throw wrongArity("bf.info");
    const isSingle = args.length === 3;
    const fields = fieldsOf(requireFilter(call)).filter(
      ([word]) => !isSingle || word === args.word(2),
    );
    if (fields.length === 0) throw new CommandError("Invalid information value");
    const hasLabels = !isSingle || reply.protocol === 3;
    if (hasLabels) reply.map(fields.length);
    else reply.array(1);
    for (const [, label, value] of fields) {
      if (hasLabels) reply.simple(label);
      if (value === undefined) reply.null();
      else reply.integer(value);
    }
  },
};

function fieldsOf(header: FilterHeader) {
  const { layers, flags, expansion } = header;
  const size = bytesOf(header) + OVERHEAD_BYTES.filter + layers.length * OVERHEAD_BYTES.layer;
  const capacity = layers.reduce((sum, layer) => sum + layer.capacity, 0n);
  return [
    ["capacity", "Capacity", BigInt.asIntN(64, capacity)],
    ["size", "Size", size],
    ["filters", "Number of filters", layers.length],
    ["items", "Number of items inserted", itemsOf(header)],
    ["expansion", "Expansion rate", flags & FILTER_FLAG.nonScaling ? undefined : expansion],
  ] as const;
}
