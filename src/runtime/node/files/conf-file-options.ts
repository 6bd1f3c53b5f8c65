/** Implements the `confFile` option of createNode(), and the options of redis-server. */

import { RingletError } from "../../../base/errors.ts";
import { readOptions } from "../../../base/options/options.ts";
import { addressOrFalse, text } from "../../../base/options/readers.ts";
import { optionOf } from "../../../base/settings/flag.ts";
import { confKeyOf, formatSetting } from "../../../base/settings/setting.ts";
import { SettingError } from "../../../base/settings/setting-error.ts";
import { asOptions, SETTING_OF } from "../../../base/settings/setting-options.ts";
import { SETTINGS } from "../../../base/settings/setting-table.ts";
import { advertisedHost } from "../../../conf/advertised-host.ts";
import { LISTENER_READERS, peerHostOf } from "../../../conf/client-listeners.ts";
import { CLUSTER_FLAGS } from "../../../conf/cluster-settings.ts";
import { type Configuration, isDynomiteFile } from "../../../conf/configuration.ts";
import {
  COMMAND_LINE,
  describeErrors,
  formatDiagnostic,
  logDiagnostic,
} from "../../../conf/diagnostic.ts";
import { disabledByAny } from "../../../conf/disabled-lists.ts";
import { dnodeOf, securityOf } from "../../../conf/dynomite-links.ts";
import { errorsOf, readNodeConfiguration } from "../../../conf/node-configuration.ts";
import { type NodeOptions, readNodeOptions } from "../node-options.ts";
import { REDIS_READERS } from "../redis-options.ts";
import { DEFAULT_LOG, warnVisibly } from "../visible-warning.ts";
import { CONF_FILES } from "./conf-files.ts";
import { readNamedFile } from "./named-file.ts";

type Options = Record<string, unknown>;

/**
 * Validates the options of a node, with the file's values for those that are omitted. Throws
 * SettingError, or RingletError BAD_CONF_FILE.
 */
export function readWithConfFile(options: object): NodeOptions {
  const { confFile, ...given } = defined(options);
  const path = confFile === undefined ? "" : text(confFile, "confFile");
  const { listen, bind, port, tlsPort, unixsocket, unixsocketperm } = given;
  const listeners = readOptions(
    { listen: addressOrFalse, ...LISTENER_READERS },
    { listen, bind, port, tlsPort, unixsocket, unixsocketperm },
  );
  const file =
    confFile === undefined
      ? undefined
      : {
          path,
          text: readNamedFile(path, "BAD_CONF_FILE", `the configuration file ${path}`),
        };
  const conf = readNodeConfiguration(
    { file, flags: directivesOf(given), listeners, given: keysOf(given) },
    CONF_FILES,
  );
  const errors = errorsOf(conf);
  const ofOption = errors.find((error) => error.file === COMMAND_LINE);
  if (ofOption !== undefined) {
    throw new SettingError(ofOption.key!, ofOption.message.replace(/^--\S+ /, ""));
  }
  if (errors.length > 0) throw new RingletError("BAD_CONF_FILE", describeErrors(path, errors));

  const { yaml } = conf;
  const overridden = new Set<unknown>(Object.keys(given).map((name) => SETTING_OF.get(name)));
  const read = readNodeOptions(
    {
      ...asOptions(
        Object.fromEntries(Object.entries(conf.settings).filter(([name]) => !overridden.has(name))),
      ),
      logLevel: conf.logLevel,
      redisFiles: conf.redisFiles,
      memcachedListen: yaml?.memcachedListen,
      gossipJsonListen: yaml?.gossipJsonListen,
      webListen: yaml?.webListen,
      statsListen: yaml?.statsListen,
      entropyListen: yaml?.entropyListen,
      backend: yaml?.backend,
      ...given,
      ...conf.listeners,
      cluster: yaml === undefined ? given.cluster : clusterOf(yaml, given, listeners.bind),
    },
    file !== undefined,
  );
  for (const warning of conf.diagnostics) {
    if (read.log !== DEFAULT_LOG) logDiagnostic(read.log, path, warning);
    else warnVisibly(read.log, "CONF_FILE_WARNING", formatDiagnostic(path, warning));
  }
  if (conf.logFile !== undefined) {
    warnVisibly(
      read.log,
      "SETTING_NO_EFFECT",
      "logfile has no effect in an application: pass the log option instead",
    );
  }
  const security = securityOf(yaml?.peers);
  const disabled =
    overridden.has("disabledCommands") && disabledByAny(conf.settings, read.settings);
  return {
    ...read,
    settings: { ...read.settings, ...disabled },
    ...(conf.declinesFolder && { declinesFolder: true }),
    confFile: file && {
      path: CONF_FILES.resolve(path),
      overridden: keysOf(given),
      isDynomite: isDynomiteFile(conf.entries),
    },
    cluster: read.cluster && { ...read.cluster, security },
  };
}

/** The options of redis-server that have another name in Ringlet. */
const OWN_NAMES: ReadonlyMap<string, string> = new Map([
  ["appendfsync", "fsync"],
  ["loglevel", "logLevel"],
]);

/** Returns the options of redis-server as directives. Throws SettingError. */
function directivesOf(given: Options): string[][] {
  for (const [name, own] of OWN_NAMES) {
    if (name in given && own in given) {
      throw new SettingError(name, `duplicates ${own}: set only one of them`);
    }
  }
  return Object.entries(REDIS_READERS)
    .filter(([name]) => name in given)
    .map(([name, read]) => [name, formatSetting(read(given[name], name))]);
}

/** Returns the properties that are not undefined, including inherited ones. */
function defined(options: unknown): Options {
  const found: Options = {};
  for (const name in options as Options) {
    const value = (options as Options)[name];
    if (value !== undefined) found[name] = value;
  }
  return found;
}

/** Returns the keys of a YAML file that the options override. */
function keysOf(given: Options): Set<string> {
  const cluster = defined(given.cluster);
  const nested = CLUSTER_FLAGS.filter(({ option }) => option in cluster).map(({ name }) => name);
  return new Set(
    [...Object.keys(given), ...nested].map((written) => {
      const name = OWN_NAMES.get(written) ?? written;
      const setting = SETTING_OF.get(name);
      const key = setting && confKeyOf(SETTINGS[setting]);
      return key ?? name.replace(/-|(?=[A-Z])/g, "_").toLowerCase();
    }),
  );
}

/** Returns the `cluster` option, completed from the file. Undefined for a standalone node. */
function clusterOf(
  { member, peers }: Configuration,
  given: Options,
  bind: readonly string[] | undefined,
): unknown {
  const flat = CLUSTER_FLAGS.filter(({ name }) => optionOf(name) in given);
  const isMember =
    (member.tokens ?? member.peers) !== undefined || flat.length > 0 || given.cluster !== undefined;
  if (!isMember) return undefined;
  const { clusterName, listen, advertise, seeds, slices, ...sameNames } = member;
  const nested = defined(given.cluster);
  const host = advertisedHost(peers.env, (name) => process.env[name] || undefined)?.host;
  const inFile = defined({
    ...sameNames,
    name: clusterName,
    listen: listen && { ...listen, host: peerHostOf(bind) ?? listen.host },
    advertise: host === undefined ? advertise : { host, port: listen?.port ?? 8101 },
    seeds: seeds.length === 0 ? undefined : seeds,
    slices: slices.length === 0 ? undefined : slices,
    seedProvider: peers.seedProvider,
    dnsServer: peers.dnsServer,
    version1: dnodeOf(peers),
  });
  for (const { option } of flat) delete inFile[option];
  if ("secret" in nested) delete inFile.secretFile;
  if ("previousSecret" in nested) delete inFile.previousSecretFile;
  return { ...inFile, ...nested };
}
