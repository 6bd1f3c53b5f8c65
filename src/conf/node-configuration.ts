// Combines a configuration file of either format with the flags of redis-server.

import { type Configuration, readConfiguration } from "./configuration.ts";
import { COMMAND_LINE, type Diagnostic } from "./diagnostic.ts";
import { disabledByAny } from "./disabled-lists.ts";
import { overrideListeners } from "./listener-precedence.ts";
import type { ConfFiles } from "./redis/directives.ts";
import { isRedisFormat } from "./redis/names.ts";
import {
  type RedisConfiguration,
  readRedisConfiguration,
  type Sources,
} from "./redis/redis-configuration.ts";

export type { Sources };

export interface NodeConfiguration extends Omit<RedisConfiguration, "dataFolder"> {
  /** The contents of the file if it is YAML, which can also configure a cluster or a backend. */
  readonly yaml: Configuration | undefined;
}

/** Reads the sources. Never throws: errors are reported in `diagnostics`. */
export function readNodeConfiguration(sources: Sources, files: ConfFiles): NodeConfiguration {
  const { file, given, isRedisServer } = sources;
  const isYaml = file !== undefined && !isRedisServer && !isRedisFormat(file.path, file.text);
  const read = isYaml ? readConfiguration(file.text, { given }) : undefined;
  const yaml = read?.configuration;
  const { dataFolder, ...redis } = readRedisConfiguration(
    isYaml ? { ...sources, file: undefined } : sources,
    files,
  );
  return {
    ...redis,
    yaml,
    listeners: overrideListeners({ listen: yaml?.listen, ...yaml?.listeners }, redis.listeners),
    settings: {
      ...(dataFolder === undefined ? {} : { dataFolder }),
      ...yaml?.settings,
      ...redis.settings,
      ...disabledByAny(yaml?.settings, redis.settings),
    },
    logLevel: redis.logLevel ?? yaml?.logLevel,
    entries: new Map([...(yaml?.entries ?? []), ...redis.entries]),
    diagnostics: [...(read?.diagnostics ?? []), ...redis.diagnostics],
  };
}

/** Returns true if a flag of redis-server, and not the file, has set the value of `key`. */
export function isFromFlag({ entries }: NodeConfiguration, key: string | undefined): boolean {
  return key !== undefined && entries.get(key)?.file === COMMAND_LINE;
}

export function errorsOf({ diagnostics }: NodeConfiguration): Diagnostic[] {
  return diagnostics.filter(({ severity }) => severity === "error");
}
