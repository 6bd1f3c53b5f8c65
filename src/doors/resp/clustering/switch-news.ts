/** Tells clients that follow a Sentinel when another member leads: the messages that a Sentinel publishes then. Each member tells its own clients. */
import type { Channels } from "../messages/channels.ts";
import type { AgreedDatabases } from "../strict-group.ts";
import type { ServingMember, ServingMembers } from "./serving-members.ts";

export interface SwitchNewsParts {
  readonly strict: AgreedDatabases | undefined;
  readonly serving: ServingMembers;
  readonly channels: Pick<Channels, "tell">;
  /** Of the cluster; undefined for a node that is alone. */
  readonly name: string | undefined;
}

/** What Sentinels call a master by default. */
const DEFAULT_NAME = "mymaster";

/** Names that are remembered. */
const MAX_NAMES = 64;
const TEXT = new TextEncoder();

export class SwitchNews {
  readonly #parts: SwitchNewsParts;
  /** What clients call the master: any name means this cluster. */
  readonly #names: Set<string>;
  #leader: ServingMember | undefined;

  constructor(parts: SwitchNewsParts) {
    this.#parts = parts;
    this.#names = new Set([parts.name ?? DEFAULT_NAME, DEFAULT_NAME]);
    parts.strict?.group.onLeader(() => this.#look());
  }

  /** What the master is called: some clients look for theirs in a list. */
  get names(): ReadonlySet<string> {
    return this.#names;
  }

  /** A client has called the master so. */
  note(name: string): void {
    if (this.#names.size < MAX_NAMES) this.#names.add(name);
  }

  #look(): void {
    const { serving } = this.#parts;
    const all = serving.all();
    const leader = serving.leaderAmong(all);
    const before = this.#leader;
    if (leader === undefined || !serving.isLed) return;
    this.#leader = leader;
    if (before === undefined || before.place === leader.place) return;
    // Clients of a process that has ended connect again already, and this would disturb them.
    if (all.find(({ place }) => place === before.place)?.isUp !== true) return;
    for (const name of this.#names) {
      const [old, now] = [before, leader].map(({ address }) => `${address.host} ${address.port}`);
      this.#tell("+switch-master", `${name} ${old} ${now}`);
      for (const { address, place } of all) {
        if (place === leader.place) continue;
        const { host, port } = address;
        this.#tell("+slave", `slave ${host}:${port} ${host} ${port} @ ${name} ${now}`);
      }
    }
  }

  #tell(channel: string, text: string): void {
    this.#parts.channels.tell("channel", TEXT.encode(channel), TEXT.encode(text));
  }
}
