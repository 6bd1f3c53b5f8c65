// The parameters `loglevel` and `log-level`. The level belongs to the logger, not to the settings.

import { SILENT } from "../../../base/logger.ts";
import { ownValue } from "../../../base/own-value.ts";
import { LEVEL_OF, REDIS_LEVEL_OF } from "../../../base/settings/redis-log-levels.ts";
import { FixedParameter, type Parameter } from "../../config-parameters.ts";
import type { CommandHost } from "../../session-command.ts";

export function logLevelOf({ log, state }: CommandHost, name: string): Parameter {
  // A logger without one of Ringlet's levels receives all messages.
  const current = log === SILENT ? "silent" : (levelOf(String(log.level)) ?? "debug");
  return {
    subject: "loglevel",
    read: () => (name === "loglevel" ? REDIS_LEVEL_OF[current] : current),
    parse: (text) => {
      const level = levelOf(text);
      if (level === undefined) {
        const names = Object.keys(LEVEL_OF).join(", ");
        throw new FixedParameter(`argument(s) must be one of the following: ${names}`);
      }
      if (level === current || log.setLevel !== undefined) return {};
      throw new FixedParameter(
        "the application's logger has a fixed level: pass logLevel to createNode(), or a logger with setLevel()",
      );
    },
    apply: (text) => {
      const level = levelOf(text)!;
      log.setLevel?.(level);
      state.machine?.shareLogLevel(level);
    },
  };
}

const levelOf = (text: string) => ownValue(LEVEL_OF, text.trim().toLowerCase());
