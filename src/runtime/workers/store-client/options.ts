/** The arguments of storeClient(), and the validation of its options. */
import { type OptionReader, readOptions, wrongOption } from "../../../base/options/options.ts";
import { choice, text, truth } from "../../../base/options/readers.ts";
import type { Formatted } from "../../../client/call-options.ts";
import { REPLY_FORMATS } from "../../../client/reply-format.ts";
import type { Position, RegionName } from "../../../regions/places.ts";
import type { NodeStub } from "../object-client.ts";
import { ROUTING_READERS } from "../regions/routing-options.ts";
import type { ObjectNamespace } from "../shards/objects.ts";

/**
 * The store that a client reaches:
 * - a service binding to a Worker that serves the HTTP API, or that Worker's URL;
 * - the binding of a Durable Object class, or the stub of one object.
 */
export type StoreTarget = string | URL | NodeStub | ObjectNamespace;

/** The options of storeClient(). */
export interface StoreClientOptions {
  /** The store's password or a ticket (JWT). Defaults to the password in the URL, if any. */
  readonly password?: string | undefined;
  /** For the binding of a class from nodeObject(): the name of the object. Default: "main". */
  readonly name?: string | undefined;
  /** For the binding of a class from regionalObject(): the regions that this client uses. */
  readonly regions?: readonly RegionName[] | undefined;
  /** Required with `regions`. It must be the store's own `primary`. */
  readonly primary?: RegionName | undefined;
  /** With `regions`: where writes run. "nearest" needs a store with that mode. Default: "primary". */
  readonly writes?: "primary" | "nearest" | undefined;
  /**
   * For a binding or a service binding: `request.cf`, whose position selects the nearest region.
   * Without it, all commands run in the primary.
   */
  readonly cf?: object | undefined;
  /** If false, the client sends no sync token, so reads can miss its own writes. Default: true. */
  readonly readYourWrites?: boolean | undefined;
}

const position: OptionReader<Position> = (value, at) => {
  if (typeof value !== "object" || value instanceof Request) {
    throw wrongOption(at, "request.cf", value);
  }
  const { latitude, longitude }: Position = value ?? {};
  return { latitude, longitude };
};

const READERS = {
  password: text,
  name: text,
  ...ROUTING_READERS,
  cf: position,
  readYourWrites: truth,
  as: choice(REPLY_FORMATS),
} as const;

const NAMING = { alsoCalled: { requirepass: "password", token: "password", request: "cf" } };

/** Throws SettingError. */
export const readStoreOptions = (given: StoreClientOptions): Formatted<StoreClientOptions> =>
  readOptions(READERS, given, NAMING);
