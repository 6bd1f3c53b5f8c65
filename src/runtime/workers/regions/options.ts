/** The options of regionalObject(), and their validation. */
import { messageOf } from "../../../base/errors.ts";
import { type OptionReader, readOptions, wrongOption } from "../../../base/options/options.ts";
import { text, wholeNumber } from "../../../base/options/readers.ts";
import { CLIENT_SETTINGS } from "../../../base/settings/client-settings.ts";
import { SettingError } from "../../../base/settings/setting-error.ts";
import { REGION_NAMES, type RegionName } from "../../../regions/places.ts";
import type { AnyEnv } from "../object-api.ts";
import type { NodeStub } from "../object-client.ts";
import {
  type NodeObjectOptions,
  OBJECT_NAMING,
  OBJECT_READERS,
  readObjectOptions,
} from "../object-options.ts";
import type { ObjectState } from "../platform.ts";
import { ROUTING_READERS, readRouting, regionList } from "./routing-options.ts";

/** The options of regionalObject(). The options of nodeObject() apply to every region. */
export interface RegionalObjectOptions extends NodeObjectOptions {
  /** The binding of the class itself, such as `env.STORE`. */
  readonly namespace: RegionNamespace;
  /**
   * The regions that serve clients. Each stores all data. Listing a region adds it to the ring.
   * Omitting one only stops sending clients to it.
   */
  readonly regions: readonly RegionName[];
  /** The region that founds the ring and, by default, runs all writes. It can never change. */
  readonly primary: RegionName;
  /**
   * Where writes run. With "nearest", concurrent writes in different regions are merged, so locks
   * and rate limits are not exact. Default: "primary".
   */
  readonly writes?: "primary" | "nearest" | undefined;
  /** The regions to remove from the ring. */
  readonly retired?: readonly RegionName[] | undefined;
  /** How long a region stays awake after its last work, in ms. Default: 60,000. */
  readonly idleMs?: number | undefined;
  /**
   * Restricts all objects to a jurisdiction of Cloudflare, such as "eu". Each jurisdiction has its
   * own objects, so changing this option starts an empty store.
   */
  readonly jurisdiction?: string | undefined;
}

/**
 * The binding of a Durable Object class. Its results are untyped, because the type of a stub depends
 * on the class that these options define.
 */
export interface RegionNamespace {
  getByName(name: string, options?: { locationHint?: RegionName }): AnyEnv;
  idFromName(name: string): unknown;
  jurisdiction(name: string): AnyEnv;
}

/** The validated options. */
export interface RegionalConfig {
  readonly regions: readonly RegionName[];
  readonly primary: RegionName;
  readonly writes: "primary" | "nearest";
  readonly retired: readonly RegionName[];
  readonly idleMs: number;
  readonly maxBodyBytes: number;
  /** The options of each region's node. */
  readonly node: NodeObjectOptions;
  /** Returns a new stub, because a stub belongs to one request and stays broken after a reset. */
  stub(region: RegionName): NodeStub;
  /** Returns the region of an object, or undefined if the object is not one of this store. */
  regionOf(id: ObjectState["id"]): RegionName | undefined;
}

const DEFAULT_IDLE_MS = 60_000;
/** Cloudflare evicts an object after 15 minutes without events, even if it has open links. */
const MAX_IDLE_MS = 600_000;

const namespaceOption: OptionReader<RegionNamespace> = (value, at) => {
  // Every property of a stub is a function, so only the missing fetch() identifies a namespace.
  const { getByName, fetch } = (value ?? {}) as { getByName?: unknown; fetch?: unknown };
  if (typeof getByName === "function" && fetch === undefined) return value as RegionNamespace;
  throw wrongOption(at, "the binding that wrangler.jsonc gives this class, as in env.STORE", value);
};

const READERS = {
  namespace: namespaceOption,
  ...ROUTING_READERS,
  retired: regionList,
  idleMs: wholeNumber(100, MAX_IDLE_MS),
  jurisdiction: text,
  ...OBJECT_READERS,
} as const;

/** Validates the options of regionalObject(). Throws SettingError. */
export function readRegionalOptions(given: RegionalObjectOptions): RegionalConfig {
  const own = readOptions(READERS, given, OBJECT_NAMING);
  const { namespace, regions, primary, writes, retired, idleMs, jurisdiction, ...node } = given;
  const { settings } = readObjectOptions(node);
  const places = readPlaces(own);
  if (settings.aclUsers) {
    throw new SettingError(
      "aclUsers",
      "regions have no ACL users, because each region must authenticate clients while the others sleep. Use password, and ticketKeys for restricted access",
    );
  }
  for (const name of ["readConsistency", "writeConsistency"] as const) {
    if ((settings[name] ?? "dc_one") === "dc_one") continue;
    throw new SettingError(
      name,
      "each region answers without the others: remove this option, and use the primary for exact results",
    );
  }
  const whole = namespaceOption(namespace, "namespace");
  const objects = own.jurisdiction === undefined ? whole : within(whole, own.jurisdiction);
  return {
    ...places,
    idleMs: own.idleMs ?? DEFAULT_IDLE_MS,
    maxBodyBytes: settings.webMessageBytes ?? CLIENT_SETTINGS.webMessageBytes.default,
    node,
    stub: (name) => objects.getByName(name, { locationHint: name }),
    regionOf: (id) => REGION_NAMES.find((name) => `${objects.idFromName(name)}` === `${id}`),
  };
}

type Places = Pick<RegionalConfig, "regions" | "primary" | "writes" | "retired">;

function readPlaces(given: Partial<Places>): Places {
  const { primary, retired = [] } = given;
  if (primary !== undefined && retired.includes(primary)) {
    throw new SettingError(
      "retired",
      `the primary, ${primary}, cannot be retired. To move it, import a snapshot into a new class`,
    );
  }
  const routing = readRouting(given);
  const both = retired.find((name) => routing.regions.includes(name));
  if (both !== undefined) {
    throw new SettingError(
      "retired",
      `${both} is also in regions: remove it from one of the lists`,
    );
  }
  return { ...routing, retired };
}

function within(namespace: RegionNamespace, jurisdiction: string): RegionNamespace {
  try {
    return namespace.jurisdiction(jurisdiction);
  } catch (error) {
    throw new SettingError(
      "jurisdiction",
      `the platform refused it (${messageOf(error)}). Use a name such as "eu", and omit the option in local development`,
    );
  }
}
