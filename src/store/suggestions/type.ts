// Suggestion dictionaries in the registry of data types. An element's name is the suggested string.

import { LOG_VERSION } from "../../base/log-version.ts";
import { scoreText } from "../commands/score-text.ts";
import { type ModuleType, moduleKind } from "../types/value-type.ts";
import { decodeSuggestion, isSuggestion } from "./suggestion.ts";

export const SUGGESTIONS_TYPE: ModuleType = {
  name: "trietype0",
  kind: moduleKind(1),
  plural: "suggestion dictionaries",
  ringFormat: "jsonAndSearch",
  logVersion: LOG_VERSION.jsonAndSearch,
  probe: "FT.SUGLEN",
  encoding: "raw",
  module: {
    isValid: ({ value }) => isSuggestion(value),
    commandOf(key, { name, value }) {
      const { score, payload } = decodeSuggestion(value);
      const options = payload.length === 0 ? [] : ["PAYLOAD", payload];
      return ["FT.SUGADD", key, name, scoreText(score), ...options];
    },
  },
};
