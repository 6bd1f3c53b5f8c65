// Suggestion dictionaries in the RDB format of RediSearch. The number of suggestions is followed by
// the string and the score of each. Version 1 adds the payload, and version 2 a document count.
// Strings and payloads end with a zero byte.

import { concat } from "../codec/concat.ts";
import { scoreText } from "../commands/score-text.ts";
import {
  decodeSuggestion,
  encodeSuggestion,
  isSuggestion,
} from "../store/suggestions/suggestion.ts";
import { SUGGESTIONS_TYPE } from "../store/suggestions/type.ts";
import type { ModuleElement } from "../store/types/value-type.ts";
import type { ModuleFormat } from "./module-items.ts";

const VERSION = { plain: 0, payloads: 1, counts: 2 } as const;
const TERMINATOR = Uint8Array.of(0);

export const SUGGESTIONS_FORMAT: ModuleFormat = {
  type: SUGGESTIONS_TYPE,
  readVersions: Object.values(VERSION),
  read(input, version) {
    const elements: ModuleElement[] = [];
    for (let left = input.integer(); left > 0n; left--) {
      const name = input.string().subarray(0, -1);
      const score = input.double();
      const payload = version >= VERSION.payloads ? input.string() : TERMINATOR;
      if (version >= VERSION.counts) input.integer();
      elements.push({ name, value: encodeSuggestion({ score, payload: payload.subarray(0, -1) }) });
    }
    return elements;
  },
  writeVersion: VERSION.payloads,
  *write(output, size, batches) {
    output.integer(size);
    for (const elements of batches) {
      for (const { name, value } of elements) {
        const { score, payload } = decodeSuggestion(value);
        output.string(concat([name, TERMINATOR]));
        output.double(score);
        output.string(concat([payload, TERMINATOR]));
      }
      yield;
    }
  },
  isValid: ({ value }) => isSuggestion(value),
  *commandsOf(key, elements) {
    for (const { name, value } of elements) {
      const { score, payload } = decodeSuggestion(value);
      const options = payload.length === 0 ? [] : ["PAYLOAD", payload];
      yield ["FT.SUGADD", key, name, scoreText(score), ...options];
    }
  },
};
