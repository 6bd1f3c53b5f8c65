// Parses the arguments of GEOSEARCH and related commands.

import { listOf } from "../../base/list-of.ts";
import { LOG_VERSION } from "../../base/log-version.ts";
import { type Call, CommandError, syntaxError } from "../../store/command.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { openElements } from "../hash-value.ts";
import { readInteger } from "../parse.ts";
import { requireVersion4 } from "../since-version-4.ts";
import type { Area } from "./area.ts";
import { readNumber, readPlace, readUnit } from "./coordinates.ts";
import { type Place, placeOf } from "./grid.ts";
import { type Polygon, polygonOf } from "./polygon.ts";

/** The argument layout of a search command. */
export interface SearchForm {
  /** The index of the argument that names the sorted set. */
  readonly source: number;
  /**
   * The arguments after the source: coordinates and a radius, a member and a radius, or options
   * that specify both (GEOSEARCH).
   */
  readonly begins: "place" | "member" | "options";
  /**
   * With "option", STORE and STOREDIST take a key. With "always", the destination is argument 1 and
   * STOREDIST is a flag.
   */
  readonly stores?: "option" | "always";
}

export interface Search {
  /** Undefined if the sorted set does not exist. */
  area: Area | undefined;
  /** The unit of distances, in meters. */
  unit: number;
  withDistance: boolean;
  withHash: boolean;
  withPlace: boolean;
  /** The maximum number of results, or 0 for all. */
  count: number;
  /** True if any matches may be returned, rather than the nearest. */
  isAny: boolean;
  /** The order by distance: 1 for nearest first, -1 for farthest first, 0 for unsorted. */
  order: -1 | 0 | 1;
  /** The index of the destination argument. */
  target: number | undefined;
  storesDistance: boolean;
}

/** The area as given in the arguments. Lengths are in the command's unit. */
interface Shape {
  from?: "member" | "place";
  center?: Place;
  radius?: number;
  box?: readonly [width: number, height: number];
  polygon?: Polygon;
}

/** Parses the arguments after the source. `isThere` is true if the source exists. */
export function readSearch(call: Call, form: SearchForm, isThere: boolean): Search {
  const search: Search = {
    area: undefined,
    unit: 1,
    count: 0,
    isAny: false,
    order: 0,
    withDistance: false,
    withHash: false,
    withPlace: false,
    target: form.stores === "always" ? 1 : undefined,
    storesDistance: false,
  };
  const reading: Reading = { call, form, isThere, search, shape: {} };
  let next = form.source + 1;
  if (form.begins === "place") {
    reading.shape.center = readPlace(call, next);
    readRadius(reading, next + 2);
    next += 4;
  } else if (form.begins === "member") {
    if (isThere) {
      readMember(reading, next);
      readRadius(reading, next + 1);
    }
    next += 3;
  }
  const { length } = call.args;
  while (next < length) {
    const word = call.args.word(next);
    // In log version 1, this word ends the options instead of being an error.
    if (word === "constructor" && call.store.logVersion === LOG_VERSION.initial) break;
    const option = OPTIONS.get(word) ?? (form.begins === "options" ? SHAPES.get(word) : undefined);
    const taken = option?.(reading, next, length - next - 1);
    if (taken === undefined) throw syntaxError();
    next += 1 + taken;
  }
  requireWhole(reading);
  if (isThere) search.area = areaOf(reading.shape, search.unit);
  if (search.count !== 0 && search.order === 0 && !search.isAny) search.order = 1;
  return search;
}

interface Reading {
  readonly call: Call;
  readonly form: SearchForm;
  readonly isThere: boolean;
  readonly search: Search;
  readonly shape: Shape;
}

/**
 * Parses an option that is followed by `left` arguments. Returns the number of arguments that it
 * consumes, or undefined if the option is not allowed here.
 */
type Option = (reading: Reading, index: number, left: number) => number | undefined;

const byName = (options: Record<string, Option>) => new Map(Object.entries(options));

/** An option without arguments. */
const flag =
  (change: Partial<Search>): Option =>
  ({ search }) => {
    Object.assign(search, change);
    return 0;
  };

const OPTIONS = byName({
  withdist: flag({ withDistance: true }),
  withhash: flag({ withHash: true }),
  withcoord: flag({ withPlace: true }),
  any: flag({ isAny: true }),
  asc: flag({ order: 1 }),
  desc: flag({ order: -1 }),
  count({ call, search }, index, left) {
    if (left < 1) return undefined;
    search.count = Number(readInteger(call.args, index + 1));
    if (search.count <= 0) throw new CommandError("ERR COUNT must be > 0");
    return 1;
  },
  store: (reading, index, left) => readTarget(reading, index, left, false),
  storedist(reading, index, left) {
    if (reading.form.stores !== "always") return readTarget(reading, index, left, true);
    reading.search.storesDistance = true;
    return 0;
  },
});

function readTarget({ form, search }: Reading, index: number, left: number, distance: boolean) {
  if (form.stores !== "option" || left < 1) return undefined;
  search.target = index + 1;
  search.storesDistance = distance;
  return 1;
}

/** Options of GEOSEARCH and GEOSEARCHSTORE. */
const SHAPES = byName({
  frommember(reading, index, left) {
    const { isThere, shape } = reading;
    if (left < 1 || shape.from === "place" || shape.polygon) return undefined;
    if (isThere) readMember(reading, index + 1);
    shape.from = "member";
    return 1;
  },
  fromlonlat({ call, shape }, index, left) {
    if (left < 2 || shape.from === "member" || shape.polygon) return undefined;
    shape.center = readPlace(call, index + 1);
    shape.from = "place";
    return 2;
  },
  byradius(reading, index, left) {
    if (left < 2 || reading.shape.box !== undefined || reading.shape.polygon) return undefined;
    readRadius(reading, index + 1);
    return 2;
  },
  bybox({ call, search, shape }, index, left) {
    if (left < 3 || shape.radius !== undefined || shape.polygon) return undefined;
    const width = readNumber(call, index + 1, "need numeric width");
    const height = readNumber(call, index + 2, "need numeric height");
    if (width < 0 || height < 0) {
      throw new CommandError("ERR height or width cannot be negative");
    }
    search.unit = readUnit(call, index + 3);
    shape.box = [width, height];
    return 3;
  },
  bypolygon({ call, shape }, index, left) {
    const hasOther = shape.from !== undefined || shape.radius !== undefined || shape.box;
    if (left < 2 || (hasOther && !shape.polygon)) return undefined;
    requireVersion4(call.store, "bypolygon");
    const invalid = () => new CommandError("ERR invalid number of vertices");
    const count = Number(readInteger(call.args, index + 1, invalid));
    if (count < 3 || 1 + 2 * count > left) {
      throw new CommandError("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
    }
    const vertices = listOf(count, (i) => readPlace(call, index + 2 + 2 * i));
    shape.polygon = polygonOf(vertices);
    return 1 + 2 * count;
  },
});

function readRadius({ call, search, shape }: Reading, index: number): void {
  const radius = readNumber(call, index, "need numeric radius");
  if (radius < 0) throw new CommandError("ERR radius cannot be negative");
  search.unit = readUnit(call, index + 1);
  shape.radius = radius;
}

/** Sets the center to the position of a member. */
function readMember({ call, form, shape }: Reading, index: number): void {
  const { database, store } = call;
  const places = openElements(store, database, call.key(form.source), KIND.zset);
  const found = places.findAs(call.key(index), ({ data }, _, at) => data.getFloat64(at, true));
  if (found === undefined) throw new CommandError("ERR could not decode requested zset member");
  shape.center = placeOf(found);
}

/** Throws if a required option is missing or options conflict. */
function requireWhole({ call, form, search, shape }: Reading): void {
  const { withDistance, withHash, withPlace } = search;
  if (search.target !== undefined && (withDistance || withHash || withPlace)) {
    const what = form.stores === "always" ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS";
    throw new CommandError(
      `ERR ${what} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`,
    );
  }
  if (form.begins === "options" && shape.polygon === undefined) {
    if (shape.from === undefined) {
      throw new CommandError(
        `ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for ${call.args.text(0)}`,
      );
    }
    if (shape.radius === undefined && shape.box === undefined) {
      throw new CommandError(
        `ERR exactly one of BYRADIUS and BYBOX can be specified for ${call.args.text(0)}`,
      );
    }
  }
  if (search.isAny && search.count === 0) {
    throw new CommandError("ERR the ANY argument requires COUNT argument");
  }
}

function areaOf({ center, radius, box, polygon }: Shape, unit: number): Area {
  if (polygon !== undefined) return polygon;
  if (box === undefined) return { center: center!, radius: radius! * unit };
  return { center: center!, width: box[0] * unit, height: box[1] * unit };
}
