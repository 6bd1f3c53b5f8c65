/**
 * Tracks the components other than the ring that depend on members, such as Raft groups in which
 * the members vote. Before a member leaves, all members are asked whether anything would be lost.
 * The change then proceeds only when nothing depends on the leaving member any longer.
 */
import { type TopologyDocument, votingStepOf } from "./document.ts";

/** The members that leave in one change, identified by their places. */
export interface Departure {
  readonly goes: readonly string[];
  /** The members that join in the same change. */
  readonly comes: readonly string[];
  /** The names of the groups whose loss the operator has accepted. */
  readonly lost: readonly string[];
}

export interface Following {
  /** Returns a description of what would be lost if the members left, or undefined if nothing. */
  objectionTo(departure: Departure): string | undefined;
  /** Returns true if this component still depends on a leaving member. */
  countsOn(place: string, lost: readonly string[]): boolean;
  /**
   * Returns a human-readable description of what must happen before the member can leave, or
   * undefined if nothing must.
   */
  waitsFor(place: string, lost: readonly string[]): string | undefined;
}

export class Followers {
  readonly #all: Following[] = [];
  /**
   * The places of the leaving members, and the document that they come from. They are cached
   * because they are read several times per tick.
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

  /** Returns true if no component on this node depends on a leaving member. */
  haveLetGo(document: TopologyDocument): boolean {
    const lost = document.change?.lost ?? [];
    return !this.#goingIn(document).some((place) =>
      this.#all.some((one) => one.countsOn(place, lost)),
    );
  }

  /**
   * Returns a description of what the components are waiting for while the votes move, or
   * undefined if they are not waiting.
   */
  waitFor(document: TopologyDocument): string | undefined {
    const { step, lost = [] } = document.change ?? {};
    if (step !== votingStepOf(document.change)) return undefined;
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
