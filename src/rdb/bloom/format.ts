// Imports and exports Bloom filters. Their RDB encoding is that of Redis 8:
//
//   filter   items, number of layers, flags, expansion, and the layers
//   layer    capacity, error rate, hashes, bits per item, number of bits, exponent, the bits, items

import { isHeader, isStoredElement } from "../../store/bloom/elements.ts";
import { FILTER_TYPE } from "../../store/bloom/type.ts";
import type { ModuleFormat } from "../module-items.ts";
import { chunkCommands } from "./commands.ts";
import { FilterImage } from "./image.ts";
import { readFilter, VERSION } from "./read.ts";

/** The type of Valkey's filters. They use another hash, so they cannot be converted. */
export const VALKEY_FILTER_TYPE = "bloomfltr";

export const FILTER_FORMAT: ModuleFormat = {
  type: FILTER_TYPE,
  readVersions: Object.values(VERSION),
  read: readFilter,
  writeVersion: VERSION.expansion,
  write(output, _size, batches) {
    const elements = [...batches].flat();
    const image = new FilterImage(elements.find(isHeader)!.value);
    image.addElements(elements);
    return image.write(output);
  },
  isValid: isStoredElement,
  commandsOf: chunkCommands,
};
