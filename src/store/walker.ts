/** Bits of a cursor that say where a walk goes on: a hash of the table, a place in a hash. */
const PLACE = 2 ** 32;
/**
 * Names of walkers: cursors stay below 2^53, because many clients keep them as floating-point
 * numbers.
 */
const NAMES = 2 ** 21;
/** Short names keep cursors below 10^14: Lua's `tostring` and `cjson` write only 14 digits. */
const SHORT_NAMES = Math.floor(10 ** 14 / PLACE);
/** Runs of one member that names must tell apart. Very large rings need long names for that. */
const MIN_RUNS = 100;

/**
 * Who leads clients through keys or fields, some at a time (SCAN, HSCAN …). The order is the
 * walker's own: another member of a ring has another one, and so has the same node after a restart.
 * So a cursor says whose it is, and one of somebody else begins anew: what is there all the time
 * may then be told twice, and is never left out.
 *
 *   cursor   0 to 31 the place   32 to 52 the name: 1 + the member + the number of members × what tells its runs apart
 */
export class Walker {
  readonly #shortName: number;
  readonly #longName: number;
  /** Whether new cursors have the long name, as log version 1 of strict databases requires. */
  usesLongName = false;
  readonly #isNameless: () => boolean;

  /**
   * `run`: differs from run to run; `member`: of so many, by its number. `isNameless`: whether
   * cursors are places alone, as with members of a release that takes a name for a place: they
   * would begin each walk anew.
   */
  constructor(run: number, member = 0, members = 1, isNameless = () => false) {
    const nameAmong = (runs: number) => 1 + member + members * (run % runs);
    this.#shortName = nameAmong(Math.max(Math.floor((SHORT_NAMES - 1) / members), MIN_RUNS));
    this.#longName = nameAmong(Math.floor((NAMES - 1) / members));
    this.#isNameless = isNameless;
  }

  /** The cursor that goes on at a place below 2^32; 0, the end of the walk, for 0. */
  cursor(place: number): number {
    if (place === 0 || this.#isNameless()) return place;
    return (this.usesLongName ? this.#longName : this.#shortName) * PLACE + place;
  }

  /** Where this walker goes on: 0, the beginning, for a cursor that is none of its own. */
  placeOf(cursor: bigint): number {
    if (cursor < PLACE && this.#isNameless()) return Number(cursor);
    const name = Number(cursor >> 32n);
    // A scan that began before the log version changed continues after it.
    const isOwn = name === this.#longName || (name === this.#shortName && !this.usesLongName);
    return isOwn ? Number(cursor & 0xffffffffn) : 0;
  }

  /** The number of the member whose cursor this is; undefined: nobody's. */
  static memberOf(cursor: bigint, members: number): number | undefined {
    const name = cursor >> 32n;
    return name === 0n || name >= NAMES ? undefined : (Number(name) - 1) % members;
  }
}
