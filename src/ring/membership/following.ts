/**
 * What counts on members besides the ring: groups whose voters they are. Before a member goes, all
 * others are asked whether something would be lost with it; and a change goes on when nothing
 * counts any more on who goes.
 */
import type { TopologyDocument } from "./document.ts";

/** Members that go together, by their places. */
export interface Departure {
  readonly goes: readonly string[];
  /** Those that come in the same change. */
  readonly comes: readonly string[];
  /** Names of groups that may be lost. */
  readonly lost: readonly string[];
}

export interface Following {
  /** Why members cannot go, with what would be lost; undefined: they can. */
  objectionTo(departure: Departure): string | undefined;
  /** Whether anything here still counts on a member that goes. */
  countsOn(place: string, lost: readonly string[]): boolean;
  /** What has to happen before nothing does, for people; undefined: nothing does. */
  waitsFor(place: string, lost: readonly string[]): string | undefined;
}

export class Followers {
  readonly #all: Following[] = [];
  /**
   * The places of those that go, which is looked at several times in each tick, and the document
   * that says so.
   */
  #going: readonly string[] = [];
  #document: TopologyDocument | undefined;

  add(following: Following): void {
    this.#all.push(following);
  }

  objectionTo(departure: Departure): string | undefined {
    for (const one of this.#all) {
      const objection = one.objectionTo(departure);
      if (objection !== undefined) return objection;
    }
    return undefined;
  }

  /** Whether nothing here counts on the members that go. */
  haveLetGo(document: TopologyDocument): boolean {
    const lost = document.change?.lost ?? [];
    return !this.#goingIn(document).some((place) =>
      this.#all.some((one) => one.countsOn(place, lost)),
    );
  }

  /** What has to happen before that is so, while data moves; undefined: nothing. */
  waitFor(document: TopologyDocument): string | undefined {
    const { step, lost = [] } = document.change ?? {};
    if (step !== "copying") return undefined;
    const waits = this.#goingIn(document).flatMap((place) =>
      this.#all.flatMap((one) => one.waitsFor(place, lost) ?? []),
    );
    return waits[0];
  }

  #goingIn(document: TopologyDocument): readonly string[] {
    if (this.#document === document) return this.#going;
    const { change, members } = document;
    this.#document = document;
    this.#going = members.flatMap(({ index, place }) =>
      change?.goes.includes(index) === true ? place : [],
    );
    return this.#going;
  }
}
