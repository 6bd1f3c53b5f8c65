/**
 * Records the length of a member's log outside the log file, so that a file that was emptied or
 * truncated is detected.
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { AREA, type Persistence } from "../../store/persistence.ts";
import { isSound, sealed } from "../../store/sealed.ts";
import type { NotedLog } from "./found-log.ts";

/** The key suffix of the record. It is above the suffixes that GroupStore uses. */
const KIND = 0x10;

export class NotedLogs {
  readonly #persistence: Persistence;
  readonly #key: Uint8Array;
  #noted = "";

  constructor(persistence: Persistence, fullName: string) {
    const name = new TextEncoder().encode(fullName);
    this.#persistence = persistence;
    this.#key = Uint8Array.of(AREA.groups, name.length, ...name, KIND);
  }

  /** Returns undefined if the record is missing or corrupt. */
  async read(): Promise<NotedLog | undefined> {
    const value = await this.#persistence.get(this.#key);
    if (value === undefined || !isSound(this.#key, value)) return undefined;
    const fields = new FieldReader(value);
    return { number: fields.integer(), written: fields.integer(), synced: fields.integer() };
  }

  /** Records the length without syncing. Losing this write in a power loss is harmless. */
  async write({ number, written, synced }: NotedLog): Promise<void> {
    const text = `${number} ${written} ${synced}`;
    if (text === this.#noted) return;
    this.#noted = text;
    const writer = new FieldWriter().integer(number).integer(written).integer(synced);
    const value = sealed(this.#key, writer);
    await this.#persistence.write([{ kind: "put", key: this.#key, value }], false);
  }

  clear(): Promise<void> {
    this.#noted = "";
    return this.#persistence.write([{ kind: "delete", key: this.#key }], true);
  }
}
