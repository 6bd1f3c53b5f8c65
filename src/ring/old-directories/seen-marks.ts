/** The newest marks that this node has seen of the other members. */
import type { Mark, SeenMark } from "../../cluster/peers/directory-history.ts";

/** The most marks of each kind that are stored, and sent in a hello. */
const MAX_MARKS = 128;

export class SeenMarks {
  /** The marks that each member has reported itself, by member ID. */
  readonly #direct = new Map<string, SeenMark>();
  /**
   * Later marks that others have passed on. They never replace a direct mark, because they may come
   * from a process that ran on an old directory.
   */
  readonly #relayed = new Map<string, SeenMark>();

  /** Restores the result of list(). */
  load(marks: readonly SeenMark[]): void {
    for (const { member, run, at } of marks) {
      const map = this.#direct.has(member) ? this.#relayed : this.#direct;
      map.set(member, { member, run, at });
    }
  }

  /** Records the mark of a member whose directory is current. */
  heard(member: string, { run, at }: Mark): void {
    this.#direct.set(member, { member, run, at, isLive: true });
    this.#relayed.delete(member);
  }

  relayed({ member, run, at }: SeenMark): void {
    const known = this.#relayed.get(member) ?? this.#direct.get(member);
    if (known === undefined || known.at < at) this.#relayed.set(member, { member, run, at });
  }

  /** Returns the marks of the given members, and forgets all others. */
  list(members: readonly { readonly id: string }[]): SeenMark[] {
    const ids = new Set(members.map(({ id }) => id));
    return [this.#direct, this.#relayed].flatMap((map) => {
      for (const id of map.keys()) if (!ids.has(id)) map.delete(id);
      return [...map.values()].slice(0, MAX_MARKS);
    });
  }
}
