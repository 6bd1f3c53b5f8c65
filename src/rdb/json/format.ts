// Imports and exports JSON documents. Their RDB encodings are those of RedisJSON.

import { sameBytes } from "../../base/same-bytes.ts";
import { CommandError } from "../../store/command.ts";
import { compactJson } from "../../store/json/compact.ts";
import { JSON_TYPE } from "../../store/json/type.ts";
import type { ModuleFormat, ModuleInput } from "../module-items.ts";
import { RdbError } from "../rdb-error.ts";
import { RdbInput } from "../rdb-input.ts";
import { convertCbor } from "./cbor.ts";
import { DocumentWriter } from "./document-writer.ts";
import { convertNode } from "./nodes.ts";

/** In version 2, the text is followed by items that are of no use here. */
const VERSION = { nodes: 0, textAndIndex: 2, text: 3, cbor: 4 } as const;

export const JSON_FORMAT: ModuleFormat = {
  type: JSON_TYPE,
  readVersions: Object.values(VERSION),
  read(input, version, progress) {
    try {
      return [
        {
          name: new Uint8Array(0),
          value: compactJson(readText(input, version), undefined, progress),
        },
      ];
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      const reason = error.message.replace(/^ERR |\. Nothing was changed.*/g, "");
      throw new RdbError("RDB_DOES_NOT_FIT", `the JSON document is not accepted (${reason})`);
    }
  },
  writeVersion: VERSION.text,
  write: (output, _size, [elements]) => output.longString(elements![0]!.value),
  isValid: ({ name, value }) => name.length === 0 && isCompactJson(value),
  commandsOf: (key, [document]) => [["JSON.SET", key, "$", document!.value]],
};

function readText(input: ModuleInput, version: number): Uint8Array {
  if (version === VERSION.text || version === VERSION.textAndIndex) return input.string();
  const writer = new DocumentWriter();
  if (version === VERSION.nodes) convertNode(input, writer);
  else convertCbor(RdbInput.of(input.string()), writer);
  return writer.text;
}

function isCompactJson(text: Uint8Array): boolean {
  try {
    return sameBytes(compactJson(text), text);
  } catch (error) {
    if (error instanceof CommandError) return false;
    throw error;
  }
}
